// The options of etcd(), their defaults and their checks.

import { X509Certificate } from 'node:crypto';
import { createSecureContext } from 'node:tls';
import { formatAddress, isActorError, parseAddress } from '@actor/core';
import { messageOf, type OptionRule, optionRules as rules, OptionTable } from '@actor/core/plugin';

/** Certificates for TLS to etcd, each as PEM text or bytes. */
export interface EtcdCredentials {
  /** The authority that signed etcd's certificate. Without it, those that Node trusts. */
  readonly rootCertificate?: string | Uint8Array | undefined;
  /** This client's key, where etcd asks for a certificate; it needs `certChain` beside it. */
  readonly privateKey?: string | Uint8Array | undefined;
  /** The certificate that goes with `privateKey`, and those between it and its authority. */
  readonly certChain?: string | Uint8Array | undefined;
}

/** A user of etcd. The password crosses the network as it is, so use `https://` hosts with it. A final line break is ignored. */
export interface EtcdAuth {
  readonly username: string;
  readonly password: string;
}

/** What `etcd()` may be told; `hosts` it must. */
export interface EtcdOptions {
  /**
   * Where etcd listens for clients: `http://host:2379` or `https://…`, one or several members of one etcd. One text may have several,
   * with commas between, as in `ETCDCTL_ENDPOINTS`.
   */
  readonly hosts: string | readonly string[];
  /**
   * What all keys begin with. The cluster's name follows it, so clusters of different names can share one.
   * @defaultValue '/actor'
   */
  readonly namespace?: string | undefined;
  /**
   * How long a node that died without a word stays listed, in milliseconds. etcd counts in whole seconds and may grant
   * more. It is renewed every third of that.
   * @defaultValue 10_000
   */
  readonly leaseTtlMs?: number | undefined;
  /**
   * Certificates, for `https://` hosts.
   * @defaultValue none: etcd is held against the authorities that Node trusts
   */
  readonly credentials?: EtcdCredentials | undefined;
  /**
   * Who to be, where etcd has authentication on. It needs `readwrite` on the keys below `namespace`.
   * @defaultValue nobody
   */
  readonly auth?: EtcdAuth | undefined;
  /**
   * How long one request to one host may take, in milliseconds; then the next host is asked.
   * @defaultValue 2_000
   */
  readonly requestTimeoutMs?: number | undefined;
  /**
   * How often all hosts are asked again, with a pause between, before `discover` or `register` is an error.
   * @defaultValue 2
   */
  readonly retriesMax?: number | undefined;
  /**
   * The pause after the first failure, in milliseconds; it doubles with each further one. Jittered.
   * @defaultValue 100
   */
  readonly backoffMinMs?: number | undefined;
  /**
   * The longest pause between tries, in milliseconds.
   * @defaultValue 5_000
   */
  readonly backoffMaxMs?: number | undefined;
  /**
   * How many nodes are read; further ones are passed over with a warning.
   * @defaultValue 10_000
   */
  readonly nodesMax?: number | undefined;
  /**
   * The largest value of one node, in bytes. Larger ones of others are passed over, an own one is refused.
   * @defaultValue 16_384
   */
  readonly valueMaxBytes?: number | undefined;
}

/** Options with their defaults in place. */
export type EtcdSettings = {
  readonly [Name in Exclude<keyof EtcdOptions, 'hosts' | 'credentials' | 'auth'>]-?: NonNullable<
    EtcdOptions[Name]
  >;
} & {
  readonly hosts: readonly string[];
  readonly credentials: EtcdCredentials | undefined;
  readonly auth: EtcdAuth | undefined;
};

/** Without the blanks that a file or the environment has around them. */
const hostsIn = (hosts: unknown): readonly unknown[] =>
  (typeof hosts === 'string' ? hosts.split(',') : [hosts].flat()).map((host: unknown) =>
    typeof host === 'string' ? host.trim() : host,
  );

/** It quotes a host only when that names no user, whose password no log should have. */
const host: OptionRule = (value, show) => {
  if (typeof value !== 'string') return rules.string(value, show);
  if (value.includes('@')) return 'must not name a user; that belongs into discovery.auth';
  if (!/^https?:\/\//i.test(value)) return `must begin with http:// or https://, not "${value}"`;
  try {
    return parseAddress(value.toLowerCase()).port === 0
      ? `has port 0, which nobody can dial: "${value}"`
      : undefined;
  } catch (error) {
    if (!isActorError(error, 'ACTOR_CONFIG_INVALID')) throw error;
    return `must be like http://host:port, not "${value}"`;
  }
};

const hosts: OptionRule = (value, show) => {
  const all = hostsIn(value ?? []);
  return all.length === 0
    ? 'must name at least one, such as "http://127.0.0.1:2379"'
    : rules.listOf(host)(all, show);
};

const authOptions = new OptionTable<EtcdAuth>({
  username: { rule: rules.text(), required: true },
  password: { rule: rules.text(), required: true },
});

const pem = {
  rule: rules.that(
    (value) => typeof value === 'string' || value instanceof Uint8Array,
    'PEM, as text or bytes',
  ),
};

const credentialOptions = new OptionTable<EtcdCredentials, keyof EtcdCredentials>(
  { rootCertificate: pem, privateKey: pem, certChain: pem },
  {
    // Tried here, since a connection with what is no certificate would only say that etcd is away.
    together: ({ rootCertificate, privateKey: key, certChain: cert }) => ({
      rootCertificate: rootCertificate !== undefined && failureOf(() => new X509Certificate(rootCertificate)),
      privateKey:
        (key === undefined) === (cert === undefined)
          ? key !== undefined &&
            failureOf(() => createSecureContext({ key: key as Buffer, cert: cert as Buffer }))
          : 'and certChain belong together',
    }),
  },
);

function failureOf(body: () => unknown): string | undefined {
  try {
    body();
    return undefined;
  } catch (error) {
    return `is not what it has to be: ${messageOf(error)}`;
  }
}

export const etcdOptions: OptionTable<EtcdOptions, 'credentials' | 'auth'> = new OptionTable(
  {
    hosts: {
      rule: hosts,
      required: true,
      secret: true,
      change: { restart: 'the node is registered through them' },
    },
    namespace: {
      rule: rules.matching(
        /^\/?[\w.:-]+(?:\/[\w.:-]+)*$/,
        'a path of letters, digits and _ . : - without an ending /',
      ),
      default: '/actor',
      change: { never: 'nodes of different namespaces don’t find each other' },
    },
    leaseTtlMs: {
      rule: rules.whole(1_000, 86_400_000),
      default: 10_000,
      change: { restart: 'the node holds a lease of that length' },
    },
    credentials: { rule: credentialOptions.rule, secret: true, change: 'node' },
    auth: { rule: authOptions.rule, secret: true, change: 'node' },
    requestTimeoutMs: { rule: rules.whole(1, 600_000), default: 2_000, change: 'node' },
    retriesMax: { rule: rules.whole(0, 1_000), default: 2, change: 'node' },
    backoffMinMs: { rule: rules.whole(1, 600_000), default: 100, change: 'node' },
    backoffMaxMs: { rule: rules.whole(1, 600_000), default: 5_000, change: 'node' },
    nodesMax: {
      rule: rules.whole(1, 1_000_000),
      default: 10_000,
      change: { restart: 'the list of nodes is made with it' },
    },
    valueMaxBytes: {
      rule: rules.whole(256, 1_048_576),
      default: 16_384,
      change: { restart: 'the list of nodes is made with it' },
    },
  },
  {
    under: 'discovery',
    takesNull: true,
    together: ({ hosts, credentials, backoffMinMs, backoffMaxMs }) => {
      const secure = plainest(hosts).map((one) => one.startsWith('https://'));
      return {
        hosts: new Set(secure).size > 1 && 'must all be https://, or none: one client has one way to connect',
        credentials:
          credentials !== undefined && !secure.includes(true) && 'are for TLS, but no host is https://',
        backoffMaxMs: backoffMaxMs < backoffMinMs && 'is below discovery.backoffMinMs',
      };
    },
  },
);

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function settingsOf(options: EtcdOptions): EtcdSettings {
  const settled = etcdOptions.read(options);
  return { ...settled, hosts: plainest(settled.hosts) };
}

/** One way to write each host: what stands in a file or the environment has capitals and a slash at its end. */
function plainest(hosts: EtcdOptions['hosts']): readonly string[] {
  return hostsIn(hosts).map((one) => {
    const text = String(one).toLowerCase();
    return `${text.split(':')[0]}://${formatAddress(parseAddress(text))}`;
  });
}

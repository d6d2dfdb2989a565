// The options of etcd(), with their defaults and validation.

import { createSecureContext } from 'node:tls';
import { formatAddress, isActorError, parseAddress } from '@actor/core';
import {
  certificatesRule,
  messageOf,
  type OptionRule,
  optionRules as rules,
  OptionTable,
} from '@actor/core/plugin';

/** Certificates for TLS connections to etcd, each as a PEM string or bytes. */
export interface EtcdCredentials {
  /**
   * The CA certificate that signed etcd's certificate, in PEM format.
   * @defaultValue the CAs that Node trusts
   */
  readonly rootCertificate?: string | Uint8Array | undefined;
  /** The client's private key, if etcd requires a client certificate. It requires `certChain`. */
  readonly privateKey?: string | Uint8Array | undefined;
  /** The client certificate for `privateKey`, followed by any intermediate certificates. */
  readonly certChain?: string | Uint8Array | undefined;
}

/**
 * The credentials of an etcd user. The password is sent as it is, so use `https://` hosts. A trailing newline
 * is ignored.
 */
export interface EtcdAuth {
  /** The name of the etcd user. */
  readonly username: string;
  /** The user's password. Use `https://` hosts to protect it. */
  readonly password: string;
}

/** The options of `etcd()`. Only `hosts` is required. */
export interface EtcdOptions {
  /**
   * The client URLs of one or more members of an etcd cluster, such as `http://host:2379` or `https://…`. A
   * string may list several URLs separated by commas, as in `ETCDCTL_ENDPOINTS`.
   */
  readonly hosts: string | readonly string[];
  /**
   * The prefix of all keys. The cluster name follows it, so clusters with different names can share a
   * namespace.
   * @defaultValue '/actor'
   */
  readonly namespace?: string | undefined;
  /**
   * The TTL of the node's lease in milliseconds, which is how long a crashed node stays listed. etcd counts
   * in whole seconds and may grant more. The node renews the lease three times per TTL.
   * @defaultValue 10_000
   */
  readonly leaseTtlMs?: number | undefined;
  /**
   * Certificates for `https://` hosts.
   * @defaultValue none: etcd's certificate is verified against the CAs that Node trusts
   */
  readonly credentials?: EtcdCredentials | undefined;
  /**
   * The user to authenticate as, if etcd has authentication enabled. The user needs
   * `readwrite` on the keys under `namespace`.
   * @defaultValue none
   */
  readonly auth?: EtcdAuth | undefined;
  /**
   * The timeout of one request to one host, in milliseconds. After a timeout, the next host is tried.
   * @defaultValue 2_000
   */
  readonly requestTimeoutMs?: number | undefined;
}

/** The validated options, with defaults applied. */
export type EtcdSettings = {
  readonly [Name in Exclude<keyof EtcdOptions, 'hosts' | 'credentials' | 'auth'>]-?: NonNullable<
    EtcdOptions[Name]
  >;
} & {
  readonly hosts: readonly string[];
  readonly credentials: EtcdCredentials | undefined;
  readonly auth: EtcdAuth | undefined;
};

/**
 * Splits the `hosts` option into a list and trims each host, because values from files or environment
 * variables often have whitespace.
 */
const splitHosts = (hosts: unknown): readonly unknown[] =>
  (typeof hosts === 'string' ? hosts.split(',') : [hosts].flat()).map((host: unknown) =>
    typeof host === 'string' ? host.trim() : host,
  );

/**
 * Validates one host. The message quotes the host only if it has no credentials, so that a password is never
 * logged.
 */
const hostRule: OptionRule = (value, show) => {
  if (typeof value !== 'string') return rules.string(value, show);
  if (value.includes('@')) return 'must not contain credentials; pass them as discovery.auth';
  if (!/^https?:\/\//i.test(value)) return `must start with http:// or https://, not "${value}"`;
  try {
    return parseAddress(value.toLowerCase()).port === 0
      ? `must have a port from 1 to 65535, not "${value}"`
      : undefined;
  } catch (error) {
    if (!isActorError(error, 'ACTOR_CONFIG_INVALID')) throw error;
    return `must have the form http://host:port, not "${value}"`;
  }
};

const hosts: OptionRule = (value, show) => {
  const all = splitHosts(value ?? []);
  return all.length === 0
    ? 'must list at least one host, such as "http://127.0.0.1:2379"'
    : rules.listOf(hostRule)(all, show);
};

const authOptions = new OptionTable<EtcdAuth>({
  username: { rule: rules.text(), required: true },
  password: { rule: rules.text(), required: true },
});

const pemOptionRow = {
  rule: rules.that(
    (value) => typeof value === 'string' || value instanceof Uint8Array,
    'PEM as a string or bytes',
  ),
};

const credentialOptions = new OptionTable<EtcdCredentials, keyof EtcdCredentials>(
  { rootCertificate: { rule: certificatesRule }, privateKey: pemOptionRow, certChain: pemOptionRow },
  {
    // Try to load the certificates during validation. An invalid certificate would otherwise surface only
    // later, as a misleading "etcd is unavailable" error.
    together: ({ privateKey: key, certChain: cert }) => ({
      privateKey:
        (key === undefined) === (cert === undefined)
          ? key !== undefined &&
            describeLoadFailure(() => createSecureContext({ key: key as Buffer, cert: cert as Buffer }))
          : 'and certChain must be set together',
    }),
  },
);

function describeLoadFailure(body: () => unknown): string | undefined {
  try {
    body();
    return undefined;
  } catch (error) {
    return `cannot be loaded: ${messageOf(error)}`;
  }
}

export const etcdOptions: OptionTable<EtcdOptions, 'credentials' | 'auth'> = new OptionTable(
  {
    hosts: {
      rule: hosts,
      required: true,
      secret: true,
      change: { restart: 'the node is registered through these hosts' },
    },
    namespace: {
      rule: rules.matching(
        /^\/?[\w.:-]+(?:\/[\w.:-]+)*$/,
        'a path of letters, digits and _ . : - without a trailing /',
      ),
      default: '/actor',
      change: { never: 'nodes in different namespaces don’t find each other' },
    },
    leaseTtlMs: {
      rule: rules.whole(1_000, 86_400_000),
      default: 10_000,
      change: { restart: 'the node holds a lease with this TTL' },
    },
    credentials: { rule: credentialOptions.rule, secret: true, change: 'node' },
    auth: { rule: authOptions.rule, secret: true, change: 'node' },
    requestTimeoutMs: { rule: rules.whole(1, 600_000), default: 2_000, change: 'node' },
  },
  {
    under: 'discovery',
    takesNull: true,
    together: ({ hosts, credentials }) => {
      const secure = normalizeHosts(hosts).map((one) => one.startsWith('https://'));
      return {
        hosts: new Set(secure).size > 1 && 'must all use the same scheme, either http:// or https://',
        credentials:
          credentials !== undefined &&
          !secure.includes(true) &&
          'are set, but no host in discovery.hosts uses https://',
      };
    },
  },
);

/**
 * Validates the options and applies the defaults.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function resolveSettings(options: EtcdOptions): EtcdSettings {
  const settled = etcdOptions.read(options);
  return { ...settled, hosts: normalizeHosts(settled.hosts) };
}

/** Normalizes each host to lower case without a trailing slash. */
function normalizeHosts(hosts: EtcdOptions['hosts']): readonly string[] {
  return splitHosts(hosts).map((one) => {
    const text = String(one).toLowerCase();
    return `${text.split(':')[0]}://${formatAddress(parseAddress(text))}`;
  });
}

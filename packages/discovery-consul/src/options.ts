// The options of consul(), with their defaults and validation.

import { createSecureContext } from 'node:tls';
import {
  certificatesRule,
  messageOf,
  type OptionRule,
  optionRules as rules,
  OptionTable,
  type SettledOptions,
} from '@actor/core/plugin';
import { parseAgentAddress } from './agent-address.ts';

/** TLS settings for the connection to the agent. Certificates and keys are PEM contents, not file paths. */
export interface ConsulTls {
  /**
   * The CA certificate that signed the agent's certificate, in PEM format, or several of them concatenated.
   * @defaultValue the CAs that Node trusts
   */
  readonly ca?: string | Uint8Array | undefined;
  /** The client certificate, for an agent with `verify_incoming`. It requires `key`. */
  readonly cert?: string | Uint8Array | undefined;
  /** The private key of `cert`. */
  readonly key?: string | Uint8Array | undefined;
  /**
   * The name that the agent's certificate must have, such as `client.dc1.consul`.
   * @defaultValue the host in `address`
   */
  readonly serverName?: string | undefined;
}

/** The options of `consul()`. */
export interface ConsulOptions {
  /**
   * The HTTP API of the local agent: `host:port`, `http://…`, `https://…` or `unix:///path`. It must always lead to the same agent,
   * because only that agent knows the node's health check. An address without a scheme uses HTTPS if `tls` is set.
   * @defaultValue '127.0.0.1:8500'
   */
  readonly address?: string | undefined;
  /**
   * The Consul service that the nodes register as. It must be the same on all nodes.
   * @defaultValue `actor-` followed by the cluster name
   */
  readonly serviceName?: string | undefined;
  /**
   * An ACL token with `service:write` on the service and `node:read`. Surrounding whitespace is ignored, and an empty token is not sent.
   * @defaultValue none: the agent uses its default token
   */
  readonly token?: string | Uint8Array | undefined;
  /**
   * Certificates for HTTPS and mutual TLS.
   * @defaultValue none
   */
  readonly tls?: ConsulTls | undefined;
  /**
   * The TTL of the node's health check, which is how long a crashed node stays listed. The node renews it three times per TTL.
   * @defaultValue 10_000
   */
  readonly ttlMs?: number | undefined;
  /**
   * The timeout of one request. A blocking query gets this in addition to its wait time.
   * @defaultValue 2_000
   */
  readonly requestTimeoutMs?: number | undefined;
}

type OptionNameWithoutDefault = 'serviceName' | 'token' | 'tls';

/** The options with defaults applied. The parts of one discovery share this object and read it at each use, so they see changes. */
export type ConsulSettings = SettledOptions<ConsulOptions, OptionNameWithoutDefault>;

/** Returns the token as it is sent, or an empty string if there is none. */
export function normalizeToken(token: ConsulOptions['token']): string {
  return Buffer.from(token ?? '')
    .toString()
    .trim();
}

const isStringOrBytes = (value: unknown): value is string | Uint8Array =>
  typeof value === 'string' || value instanceof Uint8Array;

const addressRule: OptionRule = (value, show) => {
  if (typeof value !== 'string') return rules.string(value, show);
  const parsed = parseAgentAddress(value, false);
  return typeof parsed === 'string' ? parsed : undefined;
};

const token: OptionRule = (value, show) => {
  if (!isStringOrBytes(value)) return `must be a string or bytes, not ${show(value)}`;
  return /^[!-~]*$/.test(normalizeToken(value))
    ? undefined
    : 'must be only the SecretID of the token, but it contains spaces, line breaks or non-ASCII characters';
};

const serviceName: OptionRule = (value, show) =>
  typeof value === 'string' && value.toLowerCase() === 'consul'
    ? 'must not be "consul", which is the service of the Consul servers'
    : rules.matching(
        /^[a-z\d][\w.-]{0,254}$/i,
        'up to 255 letters, digits, hyphens, dots and underscores, starting with a letter or digit',
      )(value, show);

const pemRule: OptionRule = (value, show) => {
  if (!isStringOrBytes(value)) return `must be PEM as a string or bytes, not ${show(value)}`;
  return Buffer.from(value).includes('-----BEGIN ')
    ? undefined
    : 'is not PEM; pass the contents of the file, not its path';
};

function describeLoadFailure(load: () => unknown): string | undefined {
  try {
    load();
    return undefined;
  } catch (error) {
    return `cannot be loaded: ${messageOf(error)}`;
  }
}

const tlsOptions = new OptionTable<ConsulTls, keyof ConsulTls>(
  {
    ca: { rule: certificatesRule, secret: true },
    cert: { rule: pemRule, secret: true },
    key: { rule: pemRule, secret: true },
    serverName: { rule: rules.matching(/^(?![\d.]+$)[\w.-]+$/, 'a DNS name') },
  },
  {
    together: ({ cert, key }) => ({
      cert: cert === undefined && key !== undefined && 'is required with key',
      key:
        cert !== undefined &&
        (key === undefined
          ? 'is required with cert'
          : describeLoadFailure(() =>
              createSecureContext({ cert: Buffer.from(cert), key: Buffer.from(key) }),
            )),
    }),
  },
);

const dayMs = 86_400_000;

export const consulOptions: OptionTable<ConsulOptions, OptionNameWithoutDefault> = new OptionTable(
  {
    address: {
      rule: addressRule,
      default: '127.0.0.1:8500',
      secret: true,
      change: { restart: 'the node is registered with that agent' },
    },
    serviceName: {
      rule: serviceName,
      change: { never: 'nodes with different service names don’t find each other' },
    },
    token: { rule: token, secret: true, change: 'node' },
    tls: { rule: tlsOptions.rule, secret: true, change: 'node' },
    ttlMs: {
      rule: rules.whole(1_000, dayMs),
      default: 10_000,
      change: { restart: 'the value is part of the registered health check' },
    },
    requestTimeoutMs: { rule: rules.whole(1, 600_000), default: 2_000, change: 'node' },
  },
  {
    under: 'discovery',
    takesNull: true,
    together: ({ address, tls }) => ({
      tls:
        tls !== undefined &&
        /^\s*(http|unix):\/\//i.test(address) &&
        'is set, but discovery.address is not an https:// address',
    }),
  },
);

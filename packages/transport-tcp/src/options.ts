// The options of tcp(), with their defaults and validation.

import type { ActorError } from '@actor/core';
import {
  certificatesRule,
  type Complete,
  type OptionRule,
  optionRules as rules,
  optionsError,
  OptionTable,
  unchangeable,
} from '@actor/core/plugin';
import { isDialable } from './hello.ts';
import type { TlsIdentity } from './security.ts';

export interface TcpOptions {
  /**
   * A secret of at least 16 bytes that all nodes share, used as a TLS 1.3 pre-shared key. Given an array, the
   * node dials with the first secret and accepts all of them. To rotate, append the new secret on all nodes,
   * then move it to the front on all nodes, then remove the old one.
   */
  readonly secret?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /**
   * Certificates for mutual TLS, as an alternative to `secret`. They also authenticate the peer's node id.
   */
  readonly tls?: TlsIdentity | undefined;
  /**
   * Allows listening on a non-loopback address without `secret` or `tls`. Anyone who can reach the port and
   * knows the cluster name is then trusted.
   * @defaultValue false
   */
  readonly insecure?: boolean | undefined;
  /**
   * The address that other nodes connect to, if it differs from the bound one, such as a public host or a
   * mapped port.
   * @defaultValue the address that the node listens on
   */
  readonly advertise?:
    | {
        /** The host that other nodes connect to. */
        readonly host?: string | undefined;
        /** The port that other nodes connect to. */
        readonly port?: number | undefined;
      }
    | undefined;
  /**
   * The maximum frame size, in bytes. For a larger frame, `send` throws ACTOR_FRAME_TOO_LARGE. Use the same
   * value on all nodes, because `send` returns false for a frame that exceeds the peer's limit.
   * @defaultValue 67_108_864 (64 MiB)
   */
  readonly frameMaxBytes?: number | undefined;
  /**
   * The maximum number of bytes queued per peer and lane. When the queue is full, `send` returns false. Each
   * frame counts as its size plus 160 bytes, and an empty lane accepts one frame of any size up to
   * `frameMaxBytes`.
   * @defaultValue 16_777_216 (16 MiB)
   */
  readonly queueMaxBytes?: number | undefined;
  /**
   * The timeout of an incoming or outgoing handshake, in milliseconds.
   * @defaultValue 5000
   */
  readonly handshakeTimeoutMs?: number | undefined;
  /**
   * The maximum number of incoming connections that have not completed the handshake. Further ones are
   * closed.
   * @defaultValue 256
   */
  readonly pendingMax?: number | undefined;
  /**
   * The maximum number of links, which is one per connected peer. Further peers are refused.
   * @defaultValue 1024
   */
  readonly linksMax?: number | undefined;
  /**
   * How long a lane may be silent before it is pinged, in milliseconds. The link is lost after three more such intervals. A node with more than 10 links waits
   * proportionally longer for a lane on which it sends nothing, up to 20 times as long.
   * @defaultValue 5000
   */
  readonly keepAliveMs?: number | undefined;
}

/** The validated options, with defaults applied. */
export type TcpSettings = Complete<Omit<TcpOptions, 'secret' | 'tls'>> & {
  readonly secrets: readonly (string | Uint8Array)[];
  readonly tls: TlsIdentity | undefined;
  /** Whether `secret` was passed as undefined, typically from an environment variable that is not set. */
  readonly isSecretMissing: boolean;
};

const secretMinBytes = 16;

const isStringOrBytes = (value: unknown): value is string | Uint8Array =>
  typeof value === 'string' || value instanceof Uint8Array;
const stringOrBytesRule = rules.that(isStringOrBytes, 'a string or bytes');

const singleSecretRule: OptionRule = (value, show) =>
  isStringOrBytes(value) && Buffer.byteLength(value) < secretMinBytes
    ? `has fewer than ${secretMinBytes} bytes and could be guessed. Generate one with: openssl rand -base64 32`
    : stringOrBytesRule(value, show);

const secret: OptionRule = (value, show) => {
  if (!Array.isArray(value)) return singleSecretRule(value, show);
  return value.length === 0
    ? 'is an empty array; pass at least one secret'
    : rules.listOf(singleSecretRule)(value, show);
};

/**
 * The validation rules for the `tls` option. Unknown keys are allowed, because applications often pass the
 * same object that they use for `node:tls`.
 */
const tlsOptions = new OptionTable<TlsIdentity>(
  {
    cert: { rule: stringOrBytesRule, required: true },
    key: { rule: stringOrBytesRule, required: true },
    ca: {
      rule: (value, show) =>
        (Array.isArray(value) && value.length > 0 ? rules.listOf(certificatesRule) : certificatesRule)(
          value,
          show,
        ),
      required: true,
    },
  },
  { others: 'any' },
);

const advertiseOptions = new OptionTable<NonNullable<TcpOptions['advertise']>, 'host' | 'port'>({
  host: {
    rule: rules.that(
      (host) => typeof host === 'string' && isDialable({ host, port: 1 }),
      'a host that other nodes can connect to',
    ),
  },
  port: { rule: rules.whole(1, 65_535) },
});

export const tcpOptions: OptionTable<TcpOptions, 'secret' | 'tls'> = new OptionTable(
  {
    secret: { rule: secret, secret: true, change: 'node' },
    tls: { rule: tlsOptions.rule, secret: true, change: 'node' },
    insecure: {
      rule: rules.flag,
      default: false,
      change: { restart: 'it is checked when the port is opened' },
    },
    advertise: {
      rule: advertiseOptions.rule,
      default: {},
      change: { restart: 'the other nodes know this node by its address' },
    },
    frameMaxBytes: {
      rule: rules.whole(1_024, 2 ** 31),
      default: 64 * 1024 ** 2,
      change: { restart: 'peers receive this limit when they connect' },
    },
    queueMaxBytes: { rule: rules.whole(1), default: 16 * 1024 ** 2, change: 'node' },
    handshakeTimeoutMs: { rule: rules.whole(1, 2 ** 31), default: 5_000, change: 'node' },
    pendingMax: { rule: rules.whole(1, 1_000_000), default: 256, change: 'node' },
    linksMax: { rule: rules.whole(1, 1_000_000), default: 1_024, change: 'node' },
    keepAliveMs: { rule: rules.whole(1, 2 ** 31), default: 5_000, change: 'node' },
  },
  {
    under: 'transport',
    takesNull: true,
    together: ({ secret, tls, insecure }) => ({
      [insecure ? 'insecure' : 'tls']:
        [secret, tls, insecure].filter(Boolean).length > 1 &&
        'conflicts with another option: choose one of secret, tls and insecure',
    }),
  },
);

/** Returns the error for an invalid option that is detected only when the transport is created for a node. */
export const invalidOption = (path: string, message: string, cause?: unknown): ActorError =>
  optionsError([{ path, message }], cause === undefined ? {} : { cause });

/**
 * Validates the options and applies the defaults.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function resolveSettings(options: TcpOptions): TcpSettings {
  const { secret, ...settled } = tcpOptions.read(options);
  rejectNullAuth(options);
  return {
    ...settled,
    secrets: toSecretList(secret),
    isSecretMissing: 'secret' in options && secret === undefined,
  };
}

/**
 * Returns the settings with `changes` applied.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, listing every invalid option.
 */
export function applySettingsChanges(before: TcpSettings, changes: TcpOptions): TcpSettings {
  const { secrets, isSecretMissing, ...rest } = before;
  const options = { ...rest, secret: secrets.length === 0 ? undefined : secrets };
  rejectNullAuth(changes);
  const never =
    'the node started without this option, and nodes with different authentication methods can’t connect';
  const added = authOptionNames.filter((name) => changes[name] !== undefined && options[name] === undefined);
  if (added.length > 0) throw optionsError(added.map((name) => unchangeable(`transport.${name}`, { never })));
  const { secret, ...settled } = tcpOptions.changed(options, changes);
  return { ...settled, secrets: toSecretList(secret), isSecretMissing };
}

const authOptionNames = ['secret', 'tls'] as const;

const toSecretList = (secret: TcpOptions['secret'] = []): TcpSettings['secrets'] =>
  isStringOrBytes(secret) ? [secret] : secret;

/**
 * Rejects `null` for `secret` and `tls`, so that an application that meant to authenticate its peers doesn't
 * run without authentication.
 */
function rejectNullAuth(options: TcpOptions): void {
  for (const name of authOptionNames)
    if ((options[name] as unknown) === null)
      throw invalidOption(`transport.${name}`, 'must be set or omitted, not null');
}

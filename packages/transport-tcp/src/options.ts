// The options of tcp(), their defaults and their checks.

import type { ActorError } from '@actor/core';
import {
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
   * A secret of at least 16 bytes that all nodes share; TLS 1.3 with it as a pre-shared key. Of a list, the first is used to
   * dial and all are accepted: to rotate, add the new one last everywhere, then put it first everywhere, then drop the old.
   */
  readonly secret?: string | Uint8Array | readonly (string | Uint8Array)[] | undefined;
  /** Mutual TLS instead of a secret: it also proves which node the peer is. */
  readonly tls?: TlsIdentity | undefined;
  /**
   * Neither: whoever reaches the port and knows the cluster's name is believed. Needed only to listen elsewhere than on
   * loopback.
   * @defaultValue false
   */
  readonly insecure?: boolean | undefined;
  /** What other nodes dial, where it differs from what this one binds: a public host, a mapped port. */
  readonly advertise?: { readonly host?: string | undefined; readonly port?: number | undefined } | undefined;
  /**
   * The largest frame, in bytes. Give all nodes the same: `send` returns false for what is too large for the peer.
   * @defaultValue 67_108_864 (64 MiB)
   */
  readonly frameMaxBytes?: number | undefined;
  /**
   * Bytes that may wait for one peer on one lane; beyond that `send` returns false. A frame counts 64 more than its
   * bytes; an empty lane takes one of any size up to `frameMaxBytes`.
   * @defaultValue 16_777_216 (16 MiB)
   */
  readonly queueMaxBytes?: number | undefined;
  /**
   * The piece in which a large frame is given to its socket, in bytes. Smaller pieces let others have their turn sooner.
   * @defaultValue 65_536 (64 KiB)
   */
  readonly chunkBytes?: number | undefined;
  /**
   * How long a handshake may take in either direction, in milliseconds.
   * @defaultValue 5000
   */
  readonly handshakeTimeoutMs?: number | undefined;
  /**
   * Connections that have not said yet who they are.
   * @defaultValue 256
   */
  readonly pendingMax?: number | undefined;
  /**
   * The same, of one remote address.
   * @defaultValue 64
   */
  readonly pendingPerAddressMax?: number | undefined;
  /**
   * Links, that is peers.
   * @defaultValue 1024
   */
  readonly linksMax?: number | undefined;
  /**
   * A lane that was silent for this long is asked for a sign of life, in milliseconds.
   * @defaultValue 5000
   */
  readonly keepAliveMs?: number | undefined;
  /**
   * How many such intervals may stay without an answer before the link counts as lost.
   * @defaultValue 3
   */
  readonly keepAliveMissesMax?: number | undefined;
  /**
   * The wait after the first failed dial, in milliseconds; it doubles with each further one. Jittered.
   * @defaultValue the cluster's retryDelayMs
   */
  readonly backoffMinMs?: number | undefined;
  /**
   * The longest wait between dials, in milliseconds.
   * @defaultValue twice backoffMinMs
   */
  readonly backoffMaxMs?: number | undefined;
}

/** Options with their defaults in place; the backoff's come with the context. */
export type TcpSettings = Given<Omit<TcpOptions, 'secret' | 'tls' | 'backoffMinMs' | 'backoffMaxMs'>> & {
  readonly secrets: readonly (string | Uint8Array)[];
  readonly tls: TlsIdentity | undefined;
  readonly backoffMinMs: number | undefined;
  readonly backoffMaxMs: number | undefined;
  /** There is the option and no secret in it, as of an environment variable that is not set. */
  readonly isSecretMissing: boolean;
};

type Given<Options> = { readonly [Name in keyof Options]-?: Exclude<Options[Name], undefined> };

const secretMinBytes = 16;

const isBytes = (value: unknown): value is string | Uint8Array =>
  typeof value === 'string' || value instanceof Uint8Array;
const bytes = rules.that(isBytes, 'a string or bytes');

const oneSecret: OptionRule = (value, show) =>
  isBytes(value) && Buffer.byteLength(value) < secretMinBytes
    ? `has fewer than ${secretMinBytes} bytes: it could be guessed. Try: openssl rand -base64 32`
    : bytes(value, show);

const secret: OptionRule = (value, show) => {
  if (!Array.isArray(value)) return oneSecret(value, show);
  return value.length === 0 ? 'is an empty list, which is no secret' : rules.listOf(oneSecret)(value, show);
};

/** Programs hand on the options that they have for Node's TLS. */
const tlsOptions = new OptionTable<TlsIdentity>(
  {
    cert: { rule: bytes, required: true },
    key: { rule: bytes, required: true },
    ca: {
      rule: (value, show) => (Array.isArray(value) ? rules.listOf(bytes) : bytes)(value, show),
      required: true,
    },
  },
  { others: 'any' },
);

const advertiseOptions = new OptionTable<NonNullable<TcpOptions['advertise']>, 'host' | 'port'>({
  host: {
    rule: rules.that(
      (host) => typeof host === 'string' && isDialable({ host, port: 1 }),
      'a host that others can dial',
    ),
  },
  port: { rule: rules.whole(1, 65_535) },
});

export const tcpOptions: OptionTable<TcpOptions, 'secret' | 'tls' | 'backoffMinMs' | 'backoffMaxMs'> =
  new OptionTable(
    {
      secret: { rule: secret, secret: true, change: 'node' },
      tls: { rule: tlsOptions.rule, secret: true, change: 'node' },
      insecure: {
        rule: rules.flag,
        default: false,
        change: { restart: 'it is looked at when the port is opened' },
      },
      advertise: {
        rule: advertiseOptions.rule,
        default: {},
        change: { restart: 'the other nodes know this node by its address' },
      },
      frameMaxBytes: {
        rule: rules.whole(1_024, 2 ** 31),
        default: 64 * 1024 ** 2,
        change: { restart: 'the other nodes are told it when they connect' },
      },
      queueMaxBytes: { rule: rules.whole(1), default: 16 * 1024 ** 2, change: 'node' },
      chunkBytes: { rule: rules.whole(1_024, 2 ** 31), default: 64 * 1024, change: 'node' },
      handshakeTimeoutMs: { rule: rules.whole(1, 2 ** 31), default: 5_000, change: 'node' },
      pendingMax: { rule: rules.whole(1, 1_000_000), default: 256, change: 'node' },
      pendingPerAddressMax: { rule: rules.whole(1, 1_000_000), default: 64, change: 'node' },
      linksMax: { rule: rules.whole(1, 1_000_000), default: 1_024, change: 'node' },
      keepAliveMs: { rule: rules.whole(1, 2 ** 31), default: 5_000, change: 'node' },
      keepAliveMissesMax: { rule: rules.whole(1, 1_000), default: 3, change: 'node' },
      backoffMinMs: { rule: rules.whole(1, 2 ** 31), change: 'node' },
      backoffMaxMs: { rule: rules.whole(1, 2 ** 31), change: 'node' },
    },
    {
      under: 'transport',
      takesNull: true,
      together: ({ secret, tls, insecure, backoffMinMs = 0, backoffMaxMs = Infinity }) => ({
        [insecure ? 'insecure' : 'tls']:
          [secret, tls, insecure].filter(Boolean).length > 1 &&
          'is one too many: choose one of secret, tls and insecure',
        backoffMaxMs: backoffMaxMs < backoffMinMs && 'is below transport.backoffMinMs',
      }),
    },
  );

/** For what shows only when the transport meets its node. */
export const invalid = (path: string, message: string, cause?: unknown): ActorError =>
  optionsError([{ path, message }], cause === undefined ? {} : { cause });

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function settingsOf(options: TcpOptions): TcpSettings {
  const { secret, ...settled } = tcpOptions.read(options);
  refuseNull(options);
  return {
    ...settled,
    secrets: listOf(secret),
    isSecretMissing: 'secret' in options && secret === undefined,
  };
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID with every fault. */
export function changedSettings(before: TcpSettings, changes: TcpOptions): TcpSettings {
  const { secrets, isSecretMissing, ...rest } = before;
  const options = { ...rest, secret: secrets.length === 0 ? undefined : secrets };
  refuseNull(changes);
  const never = 'it began without, and nodes that authenticate in different ways can’t connect';
  const others = ways.filter((way) => changes[way] !== undefined && options[way] === undefined);
  if (others.length > 0) throw optionsError(others.map((way) => unchangeable(`transport.${way}`, { never })));
  const { secret, ...settled } = tcpOptions.changed(options, changes);
  return { ...settled, secrets: listOf(secret), isSecretMissing };
}

const ways = ['secret', 'tls'] as const;

const listOf = (secret: TcpOptions['secret'] = []): TcpSettings['secrets'] =>
  isBytes(secret) ? [secret] : secret;

/** A program that meant to authenticate its peers must not get a node that doesn't. */
function refuseNull(options: TcpOptions): void {
  for (const way of ways)
    if ((options[way] as unknown) === null)
      throw invalid(`transport.${way}`, 'must be given or left out, not null');
}

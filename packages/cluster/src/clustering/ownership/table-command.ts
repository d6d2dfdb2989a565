// The log format of the shard table's commands, which nodes of several releases read. All releases must agree
// on which entries are valid commands, or their tables would diverge.

import { isActorError } from '@actor/core';
import { isRecord } from '@actor/core/internal';
import type { SettingsChange } from './agreement.ts';
import type { EntityTypeSpec } from './entity-type-spec.ts';
import type { Host } from './host.ts';
import { releaseVersion } from '../remoting/versions.ts';

/** The delay before a failed command is proposed again. It is short, because a shard, lease or lock waits for it. */
export const commandRetryMs = 200;
/** The versions that an `upgrade` command can have. A log may hold any of them. */
const upgradeVersions: readonly unknown[] = [4, 6, 7, 8, 9];
/** The shard table version that added the value which the application sets with `propose`. */
export const applicationValueTableVersion = 5;
/**
 * The highest command version that any future release may use. A log entry whose version (its `since` field)
 * is higher is not treated as a command.
 */
const commandVersionMax = 255;
/**
 * The first byte of a log entry that holds a value proposed by the application. Commands are JSON in UTF-8,
 * which never contains this byte.
 */
const valueEntryMarker = 0xff;

export type Move = readonly [type: string, shard: number, epoch: number, to: number];

export type TableCommand =
  /**
   * Registers or updates a host. `replaces` is the host id under which the same process was registered
   * before. That host is removed, because its entities have stopped.
   */
  | {
      readonly do: 'enter';
      readonly host: Omit<Host, 'id' | 'kinds'>;
      readonly kinds: readonly EntityTypeSpec[];
      readonly replaces?: number | undefined;
    }
  /** Removes a host whose entities have stopped. An impaired host sets `isWithdrawal`. */
  | { readonly do: 'leave'; readonly host: number; readonly isWithdrawal?: boolean }
  /** Releases shards of the host, each only if it is still in the given epoch. */
  | {
      readonly do: 'release';
      readonly host: number;
      readonly shards: readonly (readonly [string, number, number])[];
    }
  /** Removes a host after the leader has waited for its lease to expire. */
  | { readonly do: 'evict'; readonly term: number; readonly host: number }
  /**
   * Assigns unowned shards and starts the handover of owned ones, each only if it is still in the given
   * epoch. A leader starts its term with an empty one, whose `knows` is the version of its release, from 9 on.
   */
  | { readonly do: 'assign'; readonly term: number; readonly moves: readonly Move[]; readonly knows?: number }
  /** Adds a request to a lock's queue, or removes it. `host` and `ticket` identify the request. */
  | {
      readonly do: 'lock' | 'unlock';
      readonly name: string;
      readonly host: number;
      readonly ticket: number;
    }
  /**
   * Raises a shard's epoch above `seen`, an epoch that may have been used before the consensus log was
   * recreated. From then on, every new owner of any shard also gets an epoch above `seen`.
   */
  | {
      readonly do: 'surpass';
      readonly since: 2;
      readonly kind: string;
      readonly shard: number;
      readonly epoch: number;
      readonly seen: number;
    }
  /** Changes the cluster-wide settings. */
  | ({ readonly do: 'amend'; readonly since: 3 } & SettingsChange)
  /**
   * Confirms that the host holds a lease under that version of the settings, and no longer relies on an older
   * lease.
   */
  | { readonly do: 'adopt'; readonly since: 3; readonly host: number; readonly version: number }
  /**
   * Raises the cluster's version to `since`. It permanently excludes older releases, which would misread the
   * data that the stores hold from then on.
   */
  | { readonly do: 'upgrade'; readonly since: number }
  /**
   * Makes the table store values that the application proposes. It permanently excludes older releases, which
   * would lose those values.
   */
  | { readonly do: 'enable-value'; readonly since: 5 };

/** A command from a newer release, which this release doesn't support. */
export interface UnsupportedCommand {
  readonly do: 'later';
  /** The table version that introduced the command. */
  readonly since: number;
}

/**
 * Splits a command's list of shards into two halves if `error` says that the command was too large. Otherwise
 * returns undefined. Splitting is safe, because the table applies each shard independently.
 */
export function splitIfTooLarge<P>(
  error: unknown,
  shards: readonly P[],
): readonly (readonly P[])[] | undefined {
  if (!isActorError(error, 'ACTOR_FRAME_TOO_LARGE') || shards.length < 2) return undefined;
  const half = shards.length >> 1;
  return [shards.slice(0, half), shards.slice(half)];
}

const shardsMax = 65_536;
/**
 * The highest epoch that a store may report. It leaves room for later epochs within the safe integer range.
 */
export const storeReportedEpochMax: number = 2 ** 52;

/** Returns the log entry that sets the application's value. It holds a copy of the value. */
export function encodeValueEntry(value: Uint8Array): Uint8Array {
  const entry = new Uint8Array(1 + value.length);
  entry[0] = valueEntryMarker;
  entry.set(value, 1);
  return entry;
}

/** Returns the application's value in the entry, or undefined if the entry holds something else. */
export function readApplicationValue(entry: Uint8Array): Uint8Array | undefined {
  return entry[0] === valueEntryMarker ? entry.subarray(1) : undefined;
}

/** Parses a log entry. Returns undefined if it isn't a valid command of any version. */
export function readCommand(entry: Uint8Array): TableCommand | UnsupportedCommand | undefined {
  let command: unknown;
  try {
    command = decode(entry);
  } catch {
    return undefined;
  }
  if (!isRecord(command)) return undefined;
  const { since } = command;
  // A command's `since` field is the shard table version that introduced it. A value above this node's
  // version normally means a command from a newer release. It may also be a coincidence: older releases wrote
  // the bytes that the application passed to `propose` directly to the log, and those may be JSON with a
  // `since` field. So check that the entry has the form of a command.
  if (isNonNegativeInteger(since) && since > releaseVersion)
    return isString(command['do']) && since <= commandVersionMax ? { do: 'later', since } : undefined;
  return isCommand(command) ? (command as unknown as TableCommand) : undefined;
}

function isCommand(command: Fields): boolean {
  // Commands that were added after version 1 of the table give their version in `since`. Nodes that support
  // only version 1 ignore all such commands.
  if (command['since'] === 2)
    return (
      command['do'] === 'surpass' &&
      isShardRef([command['kind'], command['shard'], command['epoch']]) &&
      isNonNegativeInteger(command['seen']) &&
      command['seen'] <= storeReportedEpochMax
    );
  if (command['since'] === 3)
    return command['do'] === 'amend'
      ? isSettings(command['settings']) && isDuration(command['leaseMs'])
      : command['do'] === 'adopt' &&
          isNonNegativeInteger(command['host']) &&
          isNonNegativeInteger(command['version']);
  if (upgradeVersions.includes(command['since'])) return command['do'] === 'upgrade';
  if (command['since'] === 5) return command['do'] === 'enable-value';
  switch (command['do']) {
    case 'enter':
      return (
        isHost(command['host']) &&
        isListOf(command['kinds'], isEntityTypeSpec) &&
        (command['replaces'] === undefined || isNonNegativeInteger(command['replaces']))
      );
    case 'leave':
      return isNonNegativeInteger(command['host']);
    case 'release':
      return isNonNegativeInteger(command['host']) && isListOf(command['shards'], isShardRef);
    case 'evict':
      return isNonNegativeInteger(command['term']) && isNonNegativeInteger(command['host']);
    case 'assign':
      return isNonNegativeInteger(command['term']) && isListOf(command['moves'], isMove);
    case 'lock':
    case 'unlock':
      return (
        isString(command['name']) &&
        isNonNegativeInteger(command['host']) &&
        isNonNegativeInteger(command['ticket'])
      );
    default:
      return false;
  }
}

type Fields = Readonly<Record<string, unknown>>;

export const isNonNegativeInteger = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;
export const isString = (value: unknown): value is string => typeof value === 'string';
export const isListOf = (value: unknown, isValidItem: (one: unknown) => boolean): boolean =>
  Array.isArray(value) && value.every(isValidItem);

export const isHost = (host: unknown): boolean =>
  isRecord(host) &&
  [host['nodeId'], host['origin'], host['appVersion']].every(isString) &&
  [host['incarnation'], host['knows']].every(isNonNegativeInteger) &&
  isRecord(host['metadata']);

export const isEntityTypeSpec = (spec: unknown): boolean =>
  isRecord(spec) &&
  isString(spec['name']) &&
  isNonNegativeInteger(spec['shards']) &&
  spec['shards'] <= shardsMax &&
  isRecord(spec['where']) &&
  (spec['group'] === undefined || isString(spec['group']));

const isDuration = (value: unknown): boolean => typeof value === 'number' && value > 0;

export const isSettings = (settings: unknown): boolean =>
  isRecord(settings) &&
  Object.entries(settings).every(
    ([name, value]) => ['leaseMs', 'electionTimeoutMs'].includes(name) && isDuration(value),
  );

const isShardRef = (ref: unknown): boolean =>
  Array.isArray(ref) && isString(ref[0]) && isNonNegativeInteger(ref[1]) && isNonNegativeInteger(ref[2]);
const isMove = (move: unknown): boolean =>
  isShardRef(move) && isNonNegativeInteger((move as readonly unknown[])[3]);

export function encode(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

export function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(Buffer.from(bytes).toString()) as T;
}

// The snapshot format of the shard table, which nodes of several releases read.

import { isRecord } from '@actor/core/internal';
import { storageCorrupt } from '@actor/core/plugin';
import type { ClusterSettingsState } from './agreement.ts';
import type { SerializedLockQueues } from './lock-queues.ts';
import type { EntityTypeSpec } from './entity-type-spec.ts';
import type { Host } from './host.ts';
import {
  decode,
  isHost,
  isEntityTypeSpec,
  isListOf,
  isSettings,
  isString,
  isNonNegativeInteger,
} from './table-command.ts';
import { releaseVersion } from '../remoting/versions.ts';

export interface TableSnapshot {
  /** The table version that a node must support to restore this snapshot. */
  readonly since: number;
  readonly hosts: readonly Host[];
  readonly kinds: readonly (readonly [
    spec: EntityTypeSpec,
    shards: readonly (readonly (number | null)[])[],
  ])[];
  readonly locks: SerializedLockQueues;
  /** The minimum epoch for new owners. Added in version 2. @defaultValue 0 */
  readonly epochMin?: number | undefined;
  /** The cluster-wide settings. Added in version 3. @defaultValue none */
  readonly agreement?: ClusterSettingsState | undefined;
  /**
   * True if every node that has ever registered supports index rows and reminders in state stores. Older
   * releases ignore this field and don't write it.
   *
   * @defaultValue false
   */
  readonly isNew?: boolean | undefined;
  /**
   * The lowest version of any host that has ever registered, and of any leader.
   * @defaultValue 4 if `isNew` is true, otherwise 1
   */
  readonly oldestVersion?: number | undefined;
  /**
   * True if the `upgrade` command has been committed. Added in version 5. Version 4 needs no such field,
   * because it is written only after an upgrade.
   * @defaultValue true if `since` is 4, otherwise false
   */
  readonly isUpgraded?: boolean | undefined;
  /**
   * The last value that the application proposed, in base64. Added in version 5.
   * @defaultValue the `enable-value` command has not been committed
   */
  readonly value?: string | undefined;
  /**
   * The cluster's version. Added in version 6.
   * @defaultValue 4 if `isUpgraded` is true, otherwise 0
   */
  readonly level?: number | undefined;
}

/**
 * Parses and validates a snapshot. If it has a newer version, only its `since` field is reliable.
 * @throws {@link ActorError} ACTOR_STORAGE_CORRUPT if the snapshot is invalid.
 */
export function readSnapshot(bytes: Uint8Array): TableSnapshot {
  let snapshot: unknown;
  try {
    snapshot = decode(bytes);
  } catch {
    // Invalid JSON is reported below, like any other invalid snapshot.
  }
  if (isSnapshot(snapshot)) return snapshot;
  throw storageCorrupt('a snapshot of the shard table is invalid');
}

function isSnapshot(value: unknown): value is TableSnapshot {
  if (!isRecord(value) || !isNonNegativeInteger(value['since'])) return false;
  if (value['since'] > releaseVersion) return true;
  return (
    isListOf(value['hosts'], isRegisteredHost) &&
    isListOf(value['kinds'], isTypeWithShards) &&
    isListOf(value['locks'], isLockQueue) &&
    [value['epochMin'], value['oldestVersion'], value['level']].every(
      (number) => number === undefined || isNonNegativeInteger(number),
    ) &&
    (value['value'] === undefined || isString(value['value'])) &&
    (value['agreement'] === undefined || isAgreement(value['agreement']))
  );
}

const isAgreement = (agreement: unknown): boolean =>
  isRecord(agreement) &&
  isNonNegativeInteger(agreement['version']) &&
  isSettings(agreement['settings']) &&
  isListOf(agreement['behind'], isNonNegativeInteger) &&
  typeof agreement['formerLeaseMs'] === 'number';

const isRegisteredHost = (host: unknown): boolean =>
  isHost(host) && isRecord(host) && isNonNegativeInteger(host['id']) && isListOf(host['kinds'], isString);

const isHostIdOrNull = (host: unknown): boolean => host === null || isNonNegativeInteger(host);

const isShard = (shard: unknown): boolean =>
  Array.isArray(shard) &&
  isNonNegativeInteger(shard[0]) &&
  isHostIdOrNull(shard[1]) &&
  isHostIdOrNull(shard[2]);

const isTypeWithShards = (entry: unknown): boolean =>
  Array.isArray(entry) && isEntityTypeSpec(entry[0]) && isListOf(entry[1], isShard);

const isClaim = (claim: unknown): boolean =>
  Array.isArray(claim) && isNonNegativeInteger(claim[0]) && isNonNegativeInteger(claim[1]);

const isLockQueue = (queue: unknown): boolean =>
  Array.isArray(queue) && isString(queue[0]) && isNonNegativeInteger(queue[1]) && isListOf(queue[2], isClaim);

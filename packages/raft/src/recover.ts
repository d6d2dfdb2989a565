// Disaster recovery for a cluster that has permanently lost a majority of its voters. No safe procedure
// exists for that case, so recovery needs the operator's consent and reports what may be lost.
import { ActorError, type NodeId, type Runtime, systemRuntime } from '@actor/core';
import {
  consoleLogger,
  type FileSystem,
  type LogPosition,
  type LogStorage,
  type LogWrite,
  optionRules as rules,
  OptionTable,
  systemFiles,
} from '@actor/core/plugin';
import { type Configuration, configuration } from './core/configuration.ts';
import type { Entry } from './core/entry.ts';
import { requireUndamagedLog, createSnapshotStore } from './driver/disk.ts';
import { type IdentityRecord, readIdentity, writeIdentity } from './driver/identity.ts';
import { controlGroup } from './driver/replica.ts';
import {
  readGroups,
  readRegisteredGroups,
  type RegisteredGroup,
  type StoredLogs,
} from './driver/stored-groups.ts';
import { bootstrapTimeAfterRecovery } from './members/bootstrap-time.ts';
import { formatMemberAddress, parseMemberAddress } from './members/member-address.ts';
import { storage } from './options.ts';
import { toLogEntry } from './driver/log-codec.ts';
import type { FileStorageContext } from './storage/wal/wal.ts';

export interface RecoverOptions {
  /** The log storage of one surviving node. The node must be stopped. */
  readonly storage: (context: FileStorageContext) => LogStorage;
  /** The name of the cluster that the log belongs to. */
  readonly clusterName: string;
  /**
   * Whether to perform the recovery. If false, `recover` changes nothing and only reports the state of the
   * log.
   * @defaultValue false
   */
  readonly acceptLoss?: boolean | undefined;
  /** The source of time and randomness. @defaultValue the system runtime */
  readonly runtime?: Runtime | undefined;
  /** The file system that holds the log. @defaultValue the system's file system */
  readonly files?: FileSystem | undefined;
}

const recoverOptions = new OptionTable<RecoverOptions, 'runtime' | 'files'>({
  storage: { rule: storage, required: true },
  clusterName: { rule: rules.string, required: true },
  acceptLoss: { rule: rules.flag, default: false },
  runtime: { rule: rules.runtime },
  files: { rule: rules.files },
});

/** The state of one Raft group in the inspected log. */
export interface RecoveredGroup {
  /** The group number. Group 1 is the cluster's control group. */
  readonly number: number;
  /** The name that was passed to `replicate()`, or `cluster` for the control group. */
  readonly name: string;
  /**
   * The position of the last entry. The most up-to-date node is the one with the highest term, and then the
   * highest index.
   */
  readonly last: LogPosition;
  /** The group's voters before the recovery. */
  readonly voters: readonly NodeId[];
}

export interface Recovery {
  /** All groups that the node knows of, sorted by number. */
  readonly groups: readonly RecoveredGroup[];
  readonly isDone: boolean;
  /** Warnings for the operator about what the recovery may lose. */
  readonly risks: readonly string[];
}

const risks = [
  "Acknowledged entries that are missing from this node's log will be lost. Compare the logs of all surviving nodes first.",
  'Proposals that were never acknowledged may be applied.',
  'A lost node that restarts with its data continues as the old cluster. Delete its data first.',
  'Every other surviving node must start with empty data directories, and joins as a new member.',
];

/**
 * Recovers from a permanent loss of quorum by making one surviving node the only voter. The other nodes then
 * rejoin as new members. Acknowledged proposals may be lost.
 *
 * @example
 * const log = { storage: fileStorage({ dir: './data' }), clusterName: 'shop' };
 * console.log(await recover(log)); // Run on every surviving node to find the most recent log.
 * await recover({ ...log, acceptLoss: true }); // Run on that node only, then start it.
 * @throws {@link ActorError} ACTOR_STORAGE_LOCKED if the node is running; ACTOR_CONFIG_INVALID if the log
 * doesn't belong to a cluster member; ACTOR_STORAGE_CORRUPT, ACTOR_STORAGE_FOREIGN or ACTOR_STORAGE_IO.
 */
export async function recover(options: RecoverOptions): Promise<Recovery> {
  const {
    storage,
    clusterName,
    acceptLoss,
    runtime = systemRuntime(),
    files = systemFiles(),
  } = recoverOptions.read(options);
  const log = storage({ runtime, files, clusterName, logger: consoleLogger() });
  await log.start();
  try {
    requireUndamagedLog(log);
    const found = readIdentity(log);
    if (found?.founding?.charter === undefined) throw notMemberError();
    // Drop the stored watermarks (acknowledged log positions). They may be ahead of this log, and the
    // recovered node would then conclude that its disk is outdated.
    const identity = { ...found, former: undefined, watermarks: undefined, sole: undefined };
    const { founding } = found;
    const { charter } = found.founding;
    const snapshots = createSnapshotStore(log, { runtime, files, logger: consoleLogger() });
    const stored = await readAllGroups({ log, snapshots }, charter.configuration);
    const place = findOwnAddress(found, stored[0]?.configuration ?? charter.configuration);
    if (place === undefined) throw notMemberError();
    const groups: RecoveredGroup[] = [];
    const writes: LogWrite[] = [];
    for (const {
      number,
      name,
      configuration: { voters, places },
    } of stored) {
      groups.push({
        number,
        name,
        last: log.state(number).last,
        voters: voters.map((id) => toNodeId(places[id])),
      });
      writes.push(
        forceConfiguration(log, number, configuration([identity.id], [], { [identity.id]: place })),
      );
    }
    if (acceptLoss) {
      // A new cluster id makes this node reject messages from the old cluster.
      const clusterId = Buffer.from(runtime.randomBytes(8)).toString('hex');
      const foundedMs = bootstrapTimeAfterRecovery(runtime, charter.foundedMs ?? 0);
      // The recovered cluster is not provisional, because it must never give way to the remains of the old one.
      const renamed = {
        ...founding,
        charter: { clusterId, foundedMs, configuration: charter.configuration },
      };
      const formerClusterIds = [...(identity.formerClusterIds ?? []), charter.clusterId];
      writes.push(
        writeIdentity({ ...identity, formerClusterIds, founding: renamed, version: identity.version + 1 }),
      );
      await log.append(writes);
    }
    return { groups, isDone: acceptLoss, risks };
  } finally {
    await log.stop();
  }
}

/** Includes the groups that this node never opened, which would otherwise wait for their lost voters forever. */
async function readAllGroups(
  disk: StoredLogs,
  initialConfiguration: Configuration,
): Promise<readonly (RegisteredGroup & { readonly number: number })[]> {
  const { index = 0, term = 0 } = disk.log.state(controlGroup).snapshot ?? {};
  // A control group whose machine has its own storage has neither a snapshot file nor named groups.
  const isReadable =
    index === 0 || (await disk.snapshots.find({ group: controlGroup, index, term })) !== undefined;
  const groups = new Map(isReadable ? await readRegisteredGroups(disk) : []);
  for (const { number, configuration } of await readGroups(disk, initialConfiguration)) {
    const name = number === controlGroup ? 'cluster' : (groups.get(number)?.name ?? `group ${number}`);
    groups.set(number, { name, configuration });
  }
  return Array.from(groups, ([number, group]) => ({ number, ...group })).sort((a, b) => a.number - b.number);
}

/**
 * Returns the address under which this disk's node is listed in the configuration. After a restore or a
 * rename, the node has a new member id, so its previous member id and its node id are tried too. An outdated
 * address is corrected when the node becomes the leader.
 */
function findOwnAddress(
  { id, nodeId, former }: IdentityRecord,
  { places }: Configuration,
): string | undefined {
  const listed =
    places[id] ?? places[former?.id ?? id] ?? Object.values(places).find((one) => toNodeId(one) === nodeId);
  if (listed === undefined || nodeId === undefined) return listed;
  return formatMemberAddress({ ...parseMemberAddress(listed), nodeId });
}

/**
 * Returns a write that appends the given configuration in a new term, as if a leader of that term had
 * proposed it.
 */
function forceConfiguration(log: LogStorage, number: number, next: Configuration): LogWrite {
  const { hardState, last } = log.state(number);
  const term = Math.max(hardState.term, last.term) + 1;
  const entry: Entry = { kind: 'config', index: last.index + 1, term, configuration: next };
  return { group: number, entries: [toLogEntry(entry)], hardState: { ...hardState, term, vote: '' } };
}

const toNodeId = (place = ''): NodeId => parseMemberAddress(place).nodeId;

const notMemberError = (): ActorError =>
  new ActorError(
    'ACTOR_CONFIG_INVALID',
    'The log does not belong to a member of a Raft cluster, so there is nothing to recover. Check the storage directory.',
  );

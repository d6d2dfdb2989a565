// For a cluster that has lost a majority of its voters for good. Nothing that keeps promises can bring it back; this breaks
// them, on the order of somebody who knows that, and says what it may cost.
import { ActorError, type NodeId, type Runtime, silentLogger, systemRuntime } from '@actor/core';
import {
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
import { demandSound, snapshotsOf } from './driver/disk.ts';
import { type IdentityRecord, readIdentity, writeIdentity } from './driver/identity.ts';
import { readGroups } from './driver/stored-groups.ts';
import { recoveryTime } from './members/founding-time.ts';
import { formatPlace, parsePlace } from './members/place.ts';
import { storage } from './options.ts';
import { toLogEntry } from './driver/record.ts';
import type { FileStorageContext } from './storage/wal/wal.ts';

export interface RecoverOptions {
  /** The log of one node that is left, which must not run. */
  readonly storage: (context: FileStorageContext) => LogStorage;
  readonly clusterName: string;
  /**
   * Only with this is anything changed. Without it, the answer tells how far the log of this node goes.
   * @defaultValue false
   */
  readonly acceptLoss?: boolean | undefined;
  /** @defaultValue that of the system */
  readonly runtime?: Runtime | undefined;
  /** @defaultValue those of the system */
  readonly files?: FileSystem | undefined;
}

const recoverOptions = new OptionTable<RecoverOptions, 'runtime' | 'files'>({
  storage: { rule: storage, required: true },
  clusterName: { rule: rules.string, required: true },
  acceptLoss: { rule: rules.flag, default: false },
  runtime: { rule: rules.runtime },
  files: { rule: rules.files },
});

/** A group as the node has it. */
export interface RecoveredGroup {
  /** 1 is the cluster's own. */
  readonly number: number;
  /** Of all nodes that are left, the one whose last entry has the highest term, and then the highest index, has most. */
  readonly last: LogPosition;
  /** Who had to agree until now. */
  readonly voters: readonly NodeId[];
}

export interface Recovery {
  readonly groups: readonly RecoveredGroup[];
  readonly isDone: boolean;
  /** For the person who decides. */
  readonly risks: readonly string[];
}

const risks = [
  'What the lost nodes had acknowledged and this one does not have is lost. Compare the logs of all nodes that are left first.',
  'What was proposed and never acknowledged may be applied now.',
  'A lost node that comes back with its data goes on as the old cluster: destroy its data first.',
  'Every other node that is left has to start without its data; it joins as a new one.',
];

/**
 * Makes the node whose log this is the only voter of a cluster that goes on with what it has. The others join it again.
 *
 * @example
 * const log = { storage: fileStorage({ dir: './data' }), clusterName: 'shop' };
 * console.log(await recover(log)); // On every node that is left: which one has most?
 * await recover({ ...log, acceptLoss: true }); // On that one. Then start it.
 * @throws {@link ActorError} ACTOR_STORAGE_LOCKED while the node runs; ACTOR_STORAGE_CORRUPT, ACTOR_STORAGE_FOREIGN,
 * ACTOR_STORAGE_IO; ACTOR_CONFIG_INVALID when the log is not that of a member.
 */
export async function recover(options: RecoverOptions): Promise<Recovery> {
  const {
    storage,
    clusterName,
    acceptLoss,
    runtime = systemRuntime(),
    files = systemFiles(),
  } = recoverOptions.read(options);
  const log = storage({ runtime, files, clusterName, logger: silentLogger });
  await log.start();
  try {
    demandSound(log);
    const found = readIdentity(log);
    if (found?.founding?.charter === undefined) throw noMember();
    // The old watermarks would make the new sole voter take itself for an outdated image.
    const identity = { ...found, former: undefined, watermarks: undefined, sole: undefined };
    const { founding } = found;
    const { charter } = found.founding;
    const snapshots = snapshotsOf(log, { runtime, files, logger: silentLogger });
    const stored = await readGroups({ log, snapshots }, charter.configuration);
    const place = placeOf(found, stored[0]?.configuration ?? charter.configuration);
    if (place === undefined) throw noMember();
    const groups: RecoveredGroup[] = [];
    const writes: LogWrite[] = [];
    for (const {
      number,
      configuration: { voters, places },
    } of stored) {
      groups.push({ number, last: log.state(number).last, voters: voters.map((id) => nodeAt(places[id])) });
      writes.push(takeOver(log, number, configuration([identity.id], [], { [identity.id]: place })));
    }
    if (acceptLoss) {
      // Under another id nobody of the old cluster is heard.
      const clusterId = Buffer.from(runtime.randomBytes(8)).toString('hex');
      const foundedMs = recoveryTime(runtime, charter.foundedMs ?? 0);
      const renamed = { ...founding, charter: { ...charter, clusterId, foundedMs } };
      writes.push(writeIdentity({ ...identity, founding: renamed, version: identity.version + 1 }));
      await log.append(writes);
    }
    return { groups, isDone: acceptLoss, risks };
  } finally {
    await log.stop();
  }
}

/**
 * Returns the place of the disk's node. A disk that has taken a new id, as a restored or renamed one does, may be listed only under an
 * earlier id. The node corrects the address when it leads.
 */
function placeOf({ id, nodeId, former }: IdentityRecord, { places }: Configuration): string | undefined {
  const listed =
    places[id] ?? places[former?.id ?? id] ?? Object.values(places).find((one) => nodeAt(one) === nodeId);
  if (listed === undefined || nodeId === undefined) return listed;
  return formatPlace({ ...parsePlace(listed), nodeId });
}

/** In the name of a leader that never was. */
function takeOver(log: LogStorage, number: number, next: Configuration): LogWrite {
  const { hardState, last } = log.state(number);
  const term = Math.max(hardState.term, last.term) + 1;
  const entry: Entry = { kind: 'config', index: last.index + 1, term, configuration: next };
  return { group: number, entries: [toLogEntry(entry)], hardState: { ...hardState, term, vote: '' } };
}

const nodeAt = (place = ''): NodeId => parsePlace(place).nodeId;

const noMember = (): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', 'The log is not that of a member: there is nothing to go on with.');

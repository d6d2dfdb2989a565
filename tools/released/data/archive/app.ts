// The application `archive` of the fixtures. Its data was written once, with forms and by releases that today's packages
// don't have, so it has no writer. `test/data-archive*.ts` say what the data contains.
// Stored runs are replayed against this folder, so leave its names and steps as they are.

import { defineApp } from '@actor/cluster';
import type { RunStatus } from '@actor/workflow';
import type { Call } from '../application.ts';
import { Nodes, type NodesOptions } from '../nodes.ts';
import { hostChats } from './chats.ts';
import { hostCheckouts } from './checkouts.ts';
import { hostCounters, hostRegisters, hostSavedForms } from './entities.ts';
import type { ArchiveEnvironment } from './environment.ts';
import { hostMeters } from './meters.ts';
import { hostRuns } from './runs.ts';

export interface ObservedArchive {
  /** The parts of the application that the release could run. */
  readonly parts: readonly (keyof typeof parts | 'reminders')[];
  readonly copiedMs: number;
  readonly calls: readonly Call[];
  readonly epoch: number;
  /** The token of a lock that was still held. */
  readonly lockToken: number;
  readonly statuses: Readonly<Record<string, RunStatus>>;
  /** An export of all of the data. Only the fixtures on LMDB have one, from release da64e3d6 on. */
  readonly exportFile?: string;
  /** An export of the meter `moved` before its move. */
  readonly meterExportFile?: string;
}

const parts = {
  registers: hostRegisters,
  savedForms: hostSavedForms,
  counters: hostCounters,
  runs: hostRuns,
  checkouts: hostCheckouts,
  chats: hostChats,
  meters: hostMeters,
};

/** A part that the data lacks is absent. */
type Archive = { [Name in keyof typeof parts]: ReturnType<(typeof parts)[Name]> };

export function deployArchive(
  options: Omit<NodesOptions, 'segmentBytes'>,
  observed: ObservedArchive,
  environment: ArchiveEnvironment,
) {
  const nodes = new Nodes({ ...options, segmentBytes: 4_194_304 });
  const app = defineApp((cluster) => {
    const names = observed.parts.filter((name) => name !== 'reminders');
    return Object.fromEntries(names.map((name) => [name, parts[name](cluster, environment)])) as Archive;
  });
  async function start(nodeName: string) {
    const { cluster, store } = await nodes.start(nodeName);
    return { cluster, ...app(cluster, { store, stateLoss: 'accepted' }) };
  }
  return { startAll: () => nodes.startEach(start), stop: () => nodes.stop() };
}

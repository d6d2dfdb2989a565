// The part of the mixed workload that keeps a few entities computing, and others every few seconds, on nodes of unequal speed. So shards move
// for their load, with all other entities in them.

import type { SimulatedProcess } from '../simulated-process.ts';
import { Register } from './contract.ts';

const speeds = [1, 0.5, 2];
const everyMs = 60;
/** Of each node at a time. */
const hotCount = 2;
const hotForMs = 6_000;

/** With these, the little work of a run is enough to move shards, and its short time too. */
export const eagerBalancing = { rebalanceMinLoad: 0.005, rebalanceIntervalMs: 300 } as const;

export function heat({ nodeId, nodeIds, runtime, cluster, calm }: SimulatedProcess): void {
  const place = nodeIds.indexOf(nodeId);
  const registers = cluster.entities(Register);
  runtime.setSpeed(speeds[place % speeds.length] ?? 1);
  const send = (sent: number): void => {
    if (calm.aborted) return;
    const round = Math.floor((sent * everyMs) / hotForMs);
    registers.get(`hot-${place}-${round}-${sent % hotCount}`).tell.compute({ ms: 1 });
    runtime.after(everyMs, () => send(sent + 1));
  };
  send(0);
}

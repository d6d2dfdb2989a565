// The workload for indexed entities with reminders. Each process runs one of two versions, so a run includes
// both deploys and rollbacks.
import { replicatedState } from '@actor/cluster';
import { isActorError, memoryStateStore, type StateStoreFactory } from '@actor/core';
import type { SimulatedProcess, SimulateOptions, SimulationResult } from '@actor/testkit';
import type { Violation } from '@actor/testkit/plugin';
import { inspectTicket } from '../tickets/operator.ts';
import { TicketClients, type TicketNode } from '../tickets/ticket-clients.ts';
import { hostTickets } from '../tickets/ticket.ts';

export interface Program extends Pick<SimulateOptions, 'workload' | 'check' | 'outside'> {
  /** Returns the result with the workload's own violations added. */
  readonly judged: (result: SimulationResult) => SimulationResult;
  /** The number of occurrences of each kind of event. It is complete when the run has ended. */
  readonly counts?: Readonly<Record<string, number>>;
}

/** The mean intervals between one process's changes, queries and console reads. */
const changeMs = 100;
const queryMs = 200;
const consoleReadMs = 1_000;
/** The mean time until a process calls `upgrade()`, in runs that upgrade the cluster. */
const upgradeMs = 15_000;

/** Creates the ticket workload. Without consensus, each node stores the state of its own shards. */
export function ticketRun(hasConsensus: boolean, hasEvents: boolean, onDisk?: StateStoreFactory): Program {
  const store = hasConsensus ? (onDisk ?? replicatedState()) : memoryStateStore();
  const failures: { readonly text: string; readonly unlessClockOf?: string }[] = [];
  const broken = (text: string): void => void failures.push({ text });
  const clients = new TicketClients({ areKept: hasConsensus, broken });
  const nodes = new Map<SimulatedProcess, TicketNode>();
  let upgrades: boolean | undefined;
  return {
    async workload(process) {
      const { cluster, random, nodeId } = process;
      const program = random.pick([1, 2] as const);
      const early = (text: string): void => void failures.push({ text, unlessClockOf: nodeId });
      const node = { program, call: hostTickets(cluster, { program, hasEvents, store, broken, early }) };
      nodes.set(process, node);
      await process.started;
      process.every(changeMs, () => clients.change(node, random).catch(ignoreActorError));
      process.every(queryMs, () => clients.query(node, random).catch(ignoreActorError));
      upgrades ??= random.chance(0.5);
      if (upgrades) process.every(upgradeMs, () => cluster.upgrade().then(() => {}, ignoreActorError));
      process.every(consoleReadMs, () => inspectTicket(process, broken).catch(ignoreActorError));
    },
    async check({ processes }) {
      const running = [...processes.values()];
      const [{ runtime, random }] = running as [SimulatedProcess];
      // A node with a wrong clock deletes nothing, so synchronize the clocks. Move them only forward, so that
      // due reminders stay due.
      const latestMs = Math.max(...running.map((process) => process.runtime.wallMs()));
      for (const process of running) process.runtime.jump(latestMs - process.runtime.wallMs());
      const rest = {
        nodes: running.flatMap((process) => nodes.get(process) ?? []),
        wallMs: () => Math.min(...running.map((process) => process.runtime.wallMs())),
        pause: (ms: number) => new Promise<void>((resolve) => runtime.after(ms, resolve)),
      };
      await clients.finish(rest, random);
    },
    judged(result) {
      const jumped = result.schedule.faults.flatMap((fault) =>
        fault.kind === 'clock-jump' ? fault.node : [],
      );
      const found = failures
        .filter(({ unlessClockOf = '' }) => !jumped.includes(unlessClockOf))
        .map(({ text }): Violation => ({ promise: 'check', text }));
      return { ...result, ok: result.ok && found.length === 0, violations: [...found, ...result.violations] };
    },
  };
}

function ignoreActorError(error: unknown): void {
  if (!isActorError(error)) throw error;
}

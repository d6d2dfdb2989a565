// The program of a run in which entities are found and woken. Each process has one of two versions of it, so that the run is a deploy and a
// rollback at once.
import { isActorError, memoryStateStore } from '@actor/core';
import type { SimulatedProcess, SimulateOptions, SimulationResult, Violation } from '@actor/testkit';
import { lookAtTicket } from '../tickets/operator.ts';
import { TicketClients, type TicketNode } from '../tickets/ticket-clients.ts';
import { hostTickets } from '../tickets/ticket.ts';

export interface Program extends Pick<SimulateOptions, 'workload' | 'check' | 'outside'> {
  /** The result, with what the program has found wrong. */
  readonly judged: (result: SimulationResult) => SimulationResult;
}

/** The mean time between two changes of a process, between two queries, and between two looks through the console. */
const changeMs = 100;
const queryMs = 200;
const lookMs = 1_000;
/** In the runs that upgrade the cluster, the mean time until a process calls `upgrade()`. */
const upgradeMs = 15_000;

/** Without a consensus, each node keeps the states of its own shards. */
export async function ticketRun(hasConsensus: boolean, hasOperator: boolean): Promise<Program> {
  // Not before the subject is loaded: it may be a copy with a bug.
  const { replicatedState } = await import('@actor/cluster');
  const store = hasConsensus ? replicatedState() : memoryStateStore();
  const wrong: { readonly text: string; readonly unlessClockOf?: string }[] = [];
  const broken = (text: string): void => void wrong.push({ text });
  const clients = new TicketClients({ areKept: hasConsensus, broken });
  const nodes = new Map<SimulatedProcess, TicketNode>();
  let upgrades: boolean | undefined;
  return {
    async workload(process) {
      const { cluster, random, nodeId } = process;
      const program = random.pick([1, 2] as const);
      const early = (text: string): void => void wrong.push({ text, unlessClockOf: nodeId });
      const node = { program, call: hostTickets(cluster, { program, store, broken, early }) };
      nodes.set(process, node);
      await process.started;
      process.every(changeMs, () => clients.change(node, random).catch(unlessFault));
      process.every(queryMs, () => clients.query(node, random).catch(unlessFault));
      upgrades ??= random.chance(0.5);
      if (upgrades) process.every(upgradeMs, () => cluster.upgrade().then(() => {}, unlessFault));
      if (hasOperator) process.every(lookMs, () => lookAtTicket(process, broken).catch(unlessFault));
    },
    async check({ processes }) {
      const running = [...processes.values()];
      const [{ runtime, random }] = running as [SimulatedProcess];
      // A node with a wrong clock deletes nothing. No clock is set back, so that whatever is due stays due.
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
      const found = wrong
        .filter(({ unlessClockOf = '' }) => !jumped.includes(unlessClockOf))
        .map(({ text }): Violation => ({ promise: 'check', text }));
      return { ...result, ok: result.ok && found.length === 0, violations: [...found, ...result.violations] };
    },
  };
}

function unlessFault(error: unknown): void {
  if (!isActorError(error)) throw error;
}

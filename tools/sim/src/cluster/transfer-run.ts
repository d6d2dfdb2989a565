// The workload for the outbox and collections: accounts that transfer money. The first store is replicated if the
// cluster has a consensus. Every other store is a simulated database.
import { replicatedState } from '@actor/cluster';
import { isActorError, type StateStoreFactory } from '@actor/core';
import type { SimulatedProcess } from '@actor/testkit';
import type { Violation } from '@actor/testkit/plugin';
import { hostAccounts } from '../transfers/accounts.ts';
import { TransferClients } from '../transfers/transfer-clients.ts';
import type { TransferNode } from '../transfers/transfer.ts';
import { defaultRates, UnreliableDatabase } from '../transfers/unreliable-database.ts';
import type { Program } from './ticket-run.ts';

/** The mean interval between one process's calls. */
const callMs = 350;

/** @param callsMs - The virtual time at which the clients stop. Calls after the last fault cost time and find little. */
export function transferRun(hasConsensus: boolean, callsMs: number, onDisk?: StateStoreFactory): Program {
  const violations: Violation[] = [];
  const broken = (text: string): void => void violations.push({ promise: 'check', text });
  let [nowMs, hasClients] = [(): number => 0, true];
  let databases: readonly UnreliableDatabase[] = [];
  const rates = { ...defaultRates, rejected: 0.01 };
  const clients = new TransferClients({ nowMs: () => nowMs(), broken });
  const nodes = new Map<SimulatedProcess, TransferNode>();
  return {
    counts: clients.counts,
    outside(simulation) {
      const clock = simulation.runtime('true clock');
      nowMs = () => clock.wallMs();
      clock.after(callsMs, () => (hasClients = false));
      databases = ['first', 'second'].map(
        (name) => new UnreliableDatabase(clock, simulation.random(`${name} database`), rates),
      );
    },
    async workload(process) {
      const { cluster, runtime, random, calm, nodeId } = process;
      const [first, second] = databases as [UnreliableDatabase, UnreliableDatabase];
      const hostsAllTypes = nodeId !== 'node-3';
      const callAccounts = hostAccounts(cluster, {
        stores: [
          hasConsensus ? (onDisk ?? replicatedState()) : () => first.connect(runtime, calm),
          () => second.connect(runtime, calm),
        ],
        hostsAllTypes,
        processName: process.id,
        runtime,
        nowMs,
        observe: (observation) => clients.observe(observation),
        broken,
      });
      const node = { hostsAllTypes, callAccounts };
      nodes.set(process, node);
      await process.started;
      process.every(
        callMs,
        () =>
          hasClients &&
          clients.step(node, random).catch((error: unknown) => {
            if (!isActorError(error)) throw error;
          }),
      );
    },
    async check({ processes }) {
      const running = [...processes.values()];
      const [{ runtime }] = running as [SimulatedProcess];
      // An expired wallet receives nothing while the clocks disagree, and reminders are set by the true clock.
      const latestMs = Math.max(nowMs(), ...running.map((process) => process.runtime.wallMs()));
      for (const process of running) process.runtime.jump(latestMs - process.runtime.wallMs());
      await clients.finish(
        running.flatMap((process) => nodes.get(process) ?? []),
        (ms) => new Promise((resolve) => runtime.after(ms, resolve)),
      );
    },
    judged: (result) => ({
      ...result,
      ok: result.ok && violations.length === 0,
      violations: [...violations, ...result.violations],
    }),
  };
}

// The semaphore behind `fairQueue` and `mutex`, with which a run holds a slot across several steps. The run
// waits for the slot in a child run, so that its own protocol needs no message.
//
// A slot never expires. The run releases it, also in an undo. If the run can't, because it has ended without
// its undo or has started over, its history shows that, and the slot is taken back.

import type { ClusterManager } from '@actor/cluster';
import { ask, live, type LiveView, type Protocol, protocol, tell } from '@actor/core';
import { optionRules as rules, optionsError, type OptionRows, shown } from '@actor/core/plugin';
import { type Run, type RunHandle, workflow, type WorkflowMessages, workflows } from '@actor/workflow';
import { type HostOptions, workflowRule } from './hosting.ts';
import {
  type SemaphoreStatus,
  type SlotArgs,
  type SlotLimits,
  type SlotMessages,
  slotsEntity,
  type WaitMessages,
} from './slots.ts';

/** The options that {@link fairQueue} and {@link mutex} share. */
export interface SemaphoreOptions {
  /** The protocols of the workflows whose runs call `hold`. The workflows must be strict. */
  readonly workflows: readonly Protocol<WorkflowMessages>[];
  /**
   * The maximum number of runs that wait for one tenant or key. Further runs try again for about an hour, and
   * then become stuck.
   * @defaultValue 10_000
   */
  readonly waitingMax?: number | undefined;
}

export const semaphoreRows: OptionRows<SemaphoreOptions, never> = {
  workflows: { rule: rules.listOf(workflowRule), required: true },
  waitingMax: { rule: rules.whole(1), default: 10_000 },
};

/** Shows which runs hold the slots of a {@link Semaphore}. */
export interface SemaphoreHandle {
  /** Returns the runs of a tenant or key, to read or watch. */
  status(key: string): LiveView<SemaphoreStatus>;
}

/** Slots that workflow runs hold across steps. */
export interface Semaphore {
  /** Hosts the slots on this node. */
  host(cluster: ClusterManager, options?: HostOptions): SemaphoreHandle;
  /**
   * Waits for a slot, calls `body`, and releases the slot when `body` returns, or throws an error that the
   * run catches. A run that fails or is cancelled inside `body` first undoes the steps of `body`. A stuck run
   * keeps its slot. Each call adds up to four steps to the history.
   * @param name - The prefix of those steps' names. Give parallel calls different names.
   * @param key - The tenant of a fair queue, or the resource of a mutex, with 1 to 256 characters.
   */
  hold<T>(
    run: Pick<Run, 'id' | 'step' | 'child' | 'entities'>,
    name: string,
    key: string,
    body: () => T,
  ): Promise<Awaited<T>>;
}

/**
 * The interval at which a waiting run asks for its slot. It can't rely on the grant's message, which is
 * retained for only a day if it arrives before the wait has started.
 */
const pollMs = 3_600_000;
const retry = { max: 60, maxMs: 60_000 };

/** @param entityIdOf - Returns the entity whose slots a key uses. */
export function createSemaphore(
  name: string,
  options: SemaphoreOptions & SlotLimits,
  entityIdOf: (key: string) => string,
): Semaphore {
  const Wait = protocol<WaitMessages>(`${name}-wait`, { run: ask<string>(), granted: tell() });
  const slots = slotsEntity(name, Wait, options);
  const Slots = slots.protocol;
  return {
    async hold<T>(
      run: Parameters<Semaphore['hold']>[0],
      step: string,
      key: string,
      body: () => T,
    ): Promise<Awaited<T>> {
      if (typeof key !== 'string' || key === '' || key.length > 256)
        throw optionsError([{ path: 'key', message: `must have 1 to 256 characters, not ${shown(key)}` }]);
      const entityId = entityIdOf(key);
      const { acquire, release } = run.entities(Slots).get(entityId).ask;
      const id = await run.step(`${step}: ticket`, (context) => context.key);
      const itemKey = await acquire(
        { id, tenant: key, runId: run.id },
        {
          name: `${step}: acquire`,
          retry,
          undo: (queued, { entities }) => entities(Slots).get(entityId).ask.release({ id, itemKey: queued }),
        },
      );
      const releaseSlot = () => release({ id, itemKey }, { name: `${step}: release`, retry });
      let result: Awaited<T>;
      try {
        if (itemKey !== undefined) await run.child(`${step}: wait`, Wait, entityId, { id });
        result = await body();
      } catch (error) {
        // A run whose function throws starts no further call. So without an `await`, the slot is released
        // only if the error is caught. Otherwise the run still needs it, for its undo or its retry.
        void releaseSlot();
        throw error;
      }
      await releaseSlot();
      return result;
    },
    host(cluster, hosting) {
      const runs = new Map(options.workflows.map((one) => [one.name, workflows(cluster, one)]));
      const args: SlotArgs = {
        workflowNames: [...runs.keys()],
        async isAbandoned(ticket, signal) {
          const run = runs.get(ticket.workflow)?.get(ticket.runId);
          return run !== undefined && !(await hasTicket(run, ticket.id, signal));
        },
      };
      workflows(cluster, waitWorkflow(Wait, Slots), { ...hosting, keepMs: 60_000 });
      const entities = cluster.entities(slots, {
        ...hosting,
        args: () => args,
        refuseDelete: () => 'the waiting runs would never get a slot. Cancel the runs instead.',
      });
      return { status: (key) => live(entities.get(entityIdOf(key))).status(key) };
    },
  };
}

const waitWorkflow = (Wait: Protocol<WaitMessages>, Slots: Protocol<SlotMessages>) =>
  workflow(
    Wait,
    async (run, entityId) => {
      if ((await run.until('granted', { timeoutMs: pollMs })) !== undefined) return;
      if (!(await run.entities(Slots).get(entityId).read.holds(run.id, { name: 'poll' })))
        await run.again(entityId);
    },
    { strict: true },
  );

/** Returns true if the run is open, and its history has the step that returned this ticket. */
async function hasTicket(run: RunHandle, id: string, signal: AbortSignal): Promise<boolean> {
  const { state } = await run.status({ signal });
  if (state === 'new' || state === 'done' || state === 'cancelled') return false;
  return (await run.history({ signal })).entries.some(({ value }) => value === JSON.stringify(id));
}

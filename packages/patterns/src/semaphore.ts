// The stored semaphore behind `mutex`, with which a run holds a slot across several steps.
//
// A slot never expires. The run releases it, also in an undo. If the run can't, because it has ended without
// its undo or has started over, its history shows that, and the slot is taken back.

import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  live,
  type LiveView,
  type Protocol,
  protocol,
  reliable,
  type ReliableOptions,
  tell,
} from '@actor/core';
import { optionRules as rules, optionsError, type OptionRows, OptionTable, shown } from '@actor/core/plugin';
import {
  FinalError,
  isEarlierRound,
  requireListedWorkflow,
  type RetryOptions,
  type Run,
  type StepContext,
  type WorkflowMessages,
  workflows,
} from '@actor/workflow';
import { HolderChecks, ticketStepSuffix } from './holder-checks.ts';
import { type HostOptions, workflowRule } from './hosting.ts';
import { type HoldingRun, type SlotRequest, waitForSlot, waitWorkflow } from './slot-wait.ts';
import {
  type Queued,
  refuseRestore,
  type SemaphoreStatus,
  type SlotLimits,
  type SlotMessages,
  slotsEntity,
  type WaitFailure,
  type WaitInput,
  type WaitMessages,
} from './slots.ts';

/** The options that {@link fairQueue} and {@link mutex} share. */
export interface SemaphoreOptions {
  /** The protocols of the workflows whose runs call `hold`. */
  readonly workflows: readonly Protocol<WorkflowMessages>[];
  /**
   * The maximum number of runs in the queue of one lock. Further runs try again, at least every minute, until they fit. A
   * fair queue has no such limit once the cluster has version 9.
   * @defaultValue 10_000
   */
  readonly waitingMax?: number | undefined;
}

export const semaphoreRows: OptionRows<SemaphoreOptions, never> = {
  workflows: { rule: rules.listOf(workflowRule), required: true },
  waitingMax: { rule: rules.whole(1), default: 10_000 },
};

/** The options of {@link Semaphore.hold}. */
export interface HoldOptions {
  /**
   * How long to wait behind other holders, in milliseconds. After that, `hold` throws a `FinalError` with the code
   * `HOLD_TIMEOUT`, and doesn't call its body. A free slot never times out, so 0 means "only if it is free". A fair queue
   * waits for at least 250 ms.
   * @defaultValue Infinity
   */
  readonly timeoutMs?: number | undefined;
}

const holdOptions: OptionTable<HoldOptions> = new OptionTable({
  timeoutMs: {
    rule: rules.that(
      (ms) => typeof ms === 'number' && ms >= 0,
      'a number of milliseconds from 0, or Infinity',
    ),
    default: Infinity,
  },
});

/** Shows which runs hold the slots of a {@link Semaphore}. */
export interface SemaphoreHandle {
  /** Returns the runs of a tenant or key, to read or watch. */
  status(key: string): LiveView<SemaphoreStatus>;
  /** Takes a run's slots, and resolves with false if it holds none. If the run continues, it does so without them. */
  forceRelease(key: string, runId: string, options?: ReliableOptions): Promise<boolean>;
}

/** Slots that workflow runs hold across steps. */
export interface Semaphore {
  /** Hosts the slots on this node. */
  host(cluster: ClusterManager, options?: HostOptions): SemaphoreHandle;
  /**
   * Waits for a slot, calls `body`, and releases the slot when `body` returns, or throws an error that the
   * run catches. A run that fails or is cancelled inside `body` first undoes the steps of `body`.
   *
   * A run keeps a lock while it is stuck, and adds three steps to its history for it, or a few more if it waits for hours.
   * A lock checks its holder every minute. After a crash or a deploy, that resumes with the key's next use, or within two hours.
   * A fair queue calls `body` at once, and its steps wait. It takes the slot back while they wait for a limit, a lock or a retry.
   * @param name - The prefix of the names of added steps. Give parallel calls different names.
   * @param key - The tenant of a fair queue, or the resource of a mutex, with 1 to 256 characters.
   */
  hold<T>(
    run: Pick<Run, 'id' | 'step' | 'sleep' | 'child' | 'entities' | 'now'>,
    name: string,
    key: string,
    body: () => T,
    options?: HoldOptions,
  ): Promise<Awaited<T>>;
}

const upgradeAdvice = 'The fix takes effect once you run the CLI command "upgrade".';

const retry = { max: 60, maxMs: 60_000 };

/** Validates the arguments of `hold`, and returns the time at which it gives up waiting. */
export function deadlineOfHold(run: HoldingRun, key: string, given: HoldOptions | undefined): number {
  if (typeof key !== 'string' || key === '' || key.length > 256)
    throw optionsError([{ path: 'key', message: `must have 1 to 256 characters, not ${shown(key)}` }]);
  const { timeoutMs } = holdOptions.read(given);
  return timeoutMs === Infinity ? Infinity : run.now() + timeoutMs;
}

export const holdTimeoutError = (name: string, key: string, cause?: unknown): FinalError =>
  new FinalError(`"${name}" had no slot for "${key}" within timeoutMs.`, { code: 'HOLD_TIMEOUT', cause });

/**
 * @param entityIdOf - Returns the entity whose slots a key uses.
 * @param oldProblem - The problem that remains in a cluster of version 8, as a sentence for operators.
 */
export function createSemaphore(
  name: string,
  options: SemaphoreOptions & SlotLimits,
  entityIdOf: (key: string) => string,
  oldProblem: string,
): Semaphore & { readonly Slots: Protocol<SlotMessages> } {
  const Wait = protocol<WaitMessages>(`${name}-wait`, {
    run: ask<WaitInput, WaitFailure>(),
    granted: tell(),
  });
  const slots = slotsEntity(name, Wait, options);
  const Slots = slots.protocol;
  return {
    Slots,
    async hold<T>(
      run: HoldingRun,
      step: string,
      key: string,
      body: () => T,
      given?: HoldOptions,
    ): Promise<Awaited<T>> {
      const untilMs = deadlineOfHold(run, key, given);
      const request = { Slots, Wait, workflows: options.workflows, step, key, untilMs };
      return holdSlot(run, { ...request, entityId: entityIdOf(key) }, body);
    },
    host(cluster, hosting) {
      const isOld = (): boolean => cluster.status() === 'running' && !cluster.hasVersion(9);
      const checks = new HolderChecks(cluster, name, options.workflows);
      workflows(cluster, waitWorkflow(cluster, Wait, Slots), { ...hosting, keepMs: 60_000 });
      const entities = cluster.entities(slots, {
        ...hosting,
        args: () => checks,
        hooks: {
          library: 'type',
          pollReminder: 'check',
          warnings: () => [...checks.warnings(), ...(isOld() ? [`${oldProblem} ${upgradeAdvice}`] : [])],
          refuseRestore,
        },
        refuseDelete: () => 'its holders would lose their slots. Cancel the runs, or call forceRelease().',
      });
      return {
        status: (key) => live(entities.get(entityIdOf(key))).status(key),
        forceRelease: async (key, runId, call) =>
          reliable(entities.get(entityIdOf(key))).ask.forceRelease(runId, call),
      };
    },
  };
}

async function holdSlot<T>(run: HoldingRun, request: SlotRequest, body: () => T): Promise<Awaited<T>> {
  const { Slots, Wait, step, key, entityId, untilMs } = request;
  const hasTimeout = untilMs !== Infinity;
  const timeoutError = (cause?: unknown) => holdTimeoutError(Slots.name, key, cause);
  const { acquire, release } = run.entities(Slots).get(entityId).ask;
  // The check is in a step, so that no `catch` hides it, and a run that has its ticket can still release the slot.
  const createTicket = (context: StepContext): string => {
    requireListedWorkflow(
      run,
      request.workflows.map(({ name }) => name),
      Slots.name,
    );
    return context.key;
  };
  const id = await run.step(step + ticketStepSuffix, createTicket, { retry: { max: 0 } });
  const acquired = acquire(
    { id, tenant: key, runId: run.id },
    {
      name: `${step}: acquire`,
      retry: hasTimeout ? retryWithin(untilMs - run.now()) : { ...retry, max: Infinity },
      undo: (reply, { entities }) =>
        entities(Slots)
          .get(entityId)
          .ask.release({ id, itemKey: itemKeyIn(reply) }),
    },
  );
  const queued = await (hasTimeout
    ? acquired.catch((error: unknown) => Promise.reject(timeoutError(error)))
    : acquired);
  const releaseSlot = () => release({ id, itemKey: itemKeyIn(queued) }, { name: `${step}: release`, retry });
  let result: Awaited<T>;
  try {
    const input = hasTimeout ? { entityId, untilMs } : entityId;
    const failure =
      typeof queued === 'string'
        ? await run.child(`${step}: wait`, Wait, input, { id })
        : queued && (await waitForSlot(run, request, id));
    const isLate = run.now() > untilMs && (queued !== undefined || isEarlierRound(run));
    if (failure === 'timeout' || isLate) throw timeoutError();
    result = await (failure === 'lost' ? holdSlot(run, request, body) : body());
  } catch (error) {
    // A run whose function throws starts no further call. So without an `await`, the slot is released
    // only if the error is caught. Otherwise the run still needs it, for its undo or its retry.
    void releaseSlot();
    throw error;
  }
  await releaseSlot();
  return result;
}

const itemKeyIn = (queued: Queued | undefined): string | undefined =>
  typeof queued === 'object' ? queued.itemKey : queued;

/** Spreads the attempts to enter a full queue over this time, about a second or more apart. */
function retryWithin(ms: number): RetryOptions {
  const max = Math.min(retry.max, Math.max(0, Math.ceil(ms / 1_000)));
  return { max, delayMs: () => ms / max, exhausted: 'throw' };
}

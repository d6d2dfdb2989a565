// Asks the runs that hold a queue's key or a semaphore's slot whether they have ended. Only that answer frees what a run
// has not released itself. The entities ask every minute, so they depend on no message that could be lost. A timer does
// that without a write, and a reminder at growing intervals loads an entity again after a crash or a move.
//
// A run that doesn't answer may still be working. It keeps what it holds until an operator releases that.

import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  type AskSpec,
  type DurableContext,
  isActorError,
  message,
  type Protocol,
  tell,
  type TellSpec,
  type Timer,
  type Runtime,
} from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { type WaitOptions, type WorkflowMessages, type Workflows, workflows } from '@actor/workflow';
import { checkingSchema } from './stored-value.ts';

export interface Holder {
  readonly workflow: string;
  readonly runId: string;
  /** The ticket of a slot, which is the result of the run's ticket step. A run that starts over loses it. */
  readonly id?: string | undefined;
  /** True if the run's start may still be in an outbox. Otherwise a run that doesn't exist was deleted. */
  readonly mayBeStarting?: boolean;
  /** Why the run can't be checked. */
  unreachable?: string | undefined;
}

/** Ends the name of the step with which a hold stores its ticket in the run's history. */
export const ticketStepSuffix = ': ticket';

type Verdict = { readonly hasEnded?: boolean; readonly unreachable?: string };
type Failure = { readonly atMs: number; readonly warning: string | undefined };
type Checked = Verdict & Pick<Holder, 'runId' | 'id'>;

export type HolderMessages = {
  /** The message of the timer. */
  poll: TellSpec<void>;
  /** The result of a check, if it differs from what the entity has stored. */
  checked: TellSpec<Checked>;
  /** Takes the key or the slots from the run with this id, and replies whether it held any. */
  forceRelease: AskSpec<string, boolean>;
};

export const holderMessages: HolderMessages = {
  poll: tell(),
  checked: tell<Checked>(),
  forceRelease: ask<string, boolean>(
    checkingSchema<string>((runId) => (typeof runId === 'string' ? undefined : "expected a run's id")),
  ),
};

type HeldContext = Pick<
  DurableContext<HolderMessages, unknown, unknown>,
  'entityId' | 'stopping' | 'afterCommit' | 'every'
> & { readonly self: { readonly tell: { checked(result: Checked): unknown } } };

const reminderCrons = ['* * * * *', '*/4 * * * *', '*/15 * * * *', '0 * * * *'];

/** Returns the schedule of the reminder after it has fired this many times. It recurs, so it outlasts a failure. */
export const reminderTimeAfter = (firings: number): { cron: string } => ({
  cron: reminderCrons[firings] ?? '0 */2 * * *',
});

const pollMs = 60_000;
const checkTimeoutMs = 20_000;
/** A failure that no later check has confirmed is dropped, because its entity may have moved. */
const failureKeepMs = 150_000;
const warningsMax = 10;

const quoteForShell = (text: string): string => `'${text.replaceAll("'", `'\\''`)}'`;

export class HolderChecks {
  readonly cluster: ClusterManager;
  readonly #type: string;
  readonly #runs: ReadonlyMap<string, Workflows>;
  /** The holders whose last check has failed, each with its warning if it has one. */
  readonly #failures: RecentFailures;
  /** The timer of each loaded entity that has one, by its `ctx.stopping`. */
  readonly #timers = new WeakMap<AbortSignal, Timer>();

  constructor(cluster: ClusterManager, type: string, protocols: readonly Protocol<WorkflowMessages>[]) {
    this.cluster = cluster;
    this.#type = type;
    this.#failures = new RecentFailures(cluster.system.runtime);
    this.#runs = new Map(protocols.map((one) => [one.name, workflows(cluster, one)]));
  }

  get workflowNames(): readonly string[] {
    return [...this.#runs.keys()];
  }

  warnings(): readonly string[] {
    return this.#failures
      .list()
      .flatMap(({ warning }) => warning ?? [])
      .slice(0, warningsMax);
  }

  /** Resolves with whether the holder has ended, and rejects if its run doesn't answer. */
  async ask({ workflow, runId, id, mayBeStarting }: Holder, call: WaitOptions): Promise<Verdict> {
    const run = this.#runs.get(workflow)?.get(runId);
    if (run === undefined) return { unreachable: 'its workflow is not in the option "workflows"' };
    const { state } = await run.status(call);
    if (state === 'new' && mayBeStarting === true)
      return { unreachable: 'it was deleted, or has not started yet' };
    if (state === 'new' || state === 'done' || state === 'cancelled') return { hasEnded: true };
    if (id === undefined) return {};
    const { entries } = await run.history(call);
    const tickets = entries.filter(({ kind, name }) => kind === 'step' && name.endsWith(ticketStepSuffix));
    return { hasEnded: !tickets.some(({ value }) => value === JSON.stringify(id)) };
  }

  /** Checks the holders and starts the timer, unless it is running. */
  watch(ctx: HeldContext, holders: readonly Holder[]): void {
    if (holders.length === 0 || this.#timers.has(ctx.stopping)) return;
    this.#timers.set(ctx.stopping, ctx.every(pollMs, message('poll'), { keepAlive: true, isPoll: true }));
    this.poll(ctx, holders);
  }

  /** Checks the holders, or stops the timer if there are none. */
  poll(ctx: HeldContext, holders: readonly Holder[]): void {
    for (const holder of holders) this.check(ctx, holder);
    if (holders.length > 0) return;
    this.#timers.get(ctx.stopping)?.cancel();
    this.#timers.delete(ctx.stopping);
  }

  /** Asks the holder in the background, and sends the entity `checked`. */
  check(ctx: HeldContext, { ...holder }: Holder): void {
    const { entityId, stopping } = ctx;
    const { runId, id } = holder;
    ctx.afterCommit(async () => {
      const call = { signal: stopping, timeoutMs: checkTimeoutMs };
      const verdict = await this.ask(holder, call).catch((error: unknown): Verdict => ({
        unreachable: `it doesn't answer (${isActorError(error) ? error.code : messageOf(error).slice(0, 200)})`,
      }));
      if (stopping.aborted) return;
      // One failure is normal while a run starts or moves.
      const hasFailedBefore = this.forget(entityId, runId) || holder.unreachable !== undefined;
      if (verdict.unreachable !== undefined) {
        const warning = hasFailedBefore ? this.#describe(entityId, holder, verdict.unreachable) : undefined;
        this.#failures.add(JSON.stringify([entityId, runId]), warning);
        if (!hasFailedBefore) return;
      }
      if (verdict.hasEnded === true || verdict.unreachable !== holder.unreachable)
        ctx.self.tell.checked({ runId, id, ...verdict });
    });
  }

  /** Ends the warning about a holder. Returns true if its last check had failed. */
  forget(entityId: string, runId: string): boolean {
    return this.#failures.delete(JSON.stringify([entityId, runId]));
  }

  #describe(entityId: string, { workflow, runId }: Holder, why: string): string {
    const command = `entities call ${this.#type} ${quoteForShell(entityId)} forceRelease ${quoteForShell(JSON.stringify(runId))}`;
    return `The run "${runId}" of "${workflow}" holds ${this.#type}/${entityId}, but ${why}. If it won't continue, run the CLI command: ${command}`;
  }
}

/** The failures that this node's entities have recently confirmed, by key. */
export class RecentFailures {
  readonly #runtime: Runtime;
  /** The oldest comes first. */
  readonly #failures = new Map<string, Failure>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  add(key: string, warning?: string): void {
    this.delete(key);
    this.#failures.set(key, { atMs: this.#runtime.monotonicMs(), warning });
  }

  /** Returns true if the key had a failure. */
  delete(key: string): boolean {
    this.#dropOld();
    return this.#failures.delete(key);
  }

  list(): readonly Failure[] {
    this.#dropOld();
    return [...this.#failures.values()];
  }

  #dropOld(): void {
    for (const [key, { atMs }] of this.#failures) {
      if (atMs >= this.#runtime.monotonicMs() - failureKeepMs) return;
      this.#failures.delete(key);
    }
  }
}

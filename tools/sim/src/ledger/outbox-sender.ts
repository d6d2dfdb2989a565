// Starts and cancels runs and sends them messages through the outbox of a clerk entity, and finds out how each delivery has ended.
import {
  ask,
  type Entity,
  type EntityHandle,
  isActorError,
  protocol,
  type RunEnded,
  type Runtime,
  tell,
  type Undelivered,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Database } from './database.ts';
import type { Engine } from './engine.ts';
import { Payment } from './interpreter.ts';
import type { Ledger } from './ledger.ts';

type Content =
  | { readonly start: string; readonly onEnd: 'ended' | undefined }
  | { readonly note: string }
  | { readonly cancel: string };

interface ClerkState {
  hasSent: boolean;
  readonly failures: string[];
  readonly ends: RunEnded<string>[];
}

export const Clerk = protocol('clerk', {
  send: ask<{ readonly to: string; readonly content: Content }>(),
  failed: tell<Undelivered<unknown>>(),
  failures: ask<void, readonly string[]>(),
  ended: tell<RunEnded<string>>(),
  ends: ask<void, readonly RunEnded<string>[]>(),
});

/** Each clerk sends one message, however often it is asked to. */
export const createClerk = (
  { core }: Engine,
  ledger: Ledger,
): Entity<(typeof Clerk)['messages'], ClerkState, void> =>
  core.durable(Clerk, {
    state: (): ClerkState => ({ hasSent: false, failures: [], ends: [] }),
    on: {
      send(ctx, { to, content }) {
        if (ctx.state.hasSent) return;
        ctx.state.hasSent = true;
        const outbox = ctx.outbox(Payment, to);
        if ('start' in content) outbox.start(content.start, { onFailure: 'failed', onEnd: content.onEnd });
        else if ('cancel' in content) outbox.cancel(content.cancel);
        else outbox.tell.note({ id: content.note }, { onFailure: 'failed' });
      },
      failed: (ctx, { failure }) => void ctx.state.failures.push(failure.code),
      failures: (ctx) => ctx.state.failures,
      ended(ctx, end) {
        const run = ledger.runWithId(end.id);
        ledger.note(run, `the clerk hears that the run is ${end.state}`);
        if (run !== undefined) run.hasReportedEnd = true;
        ctx.state.ends.push(end);
      },
      ends: (ctx) => ctx.state.ends,
    },
  });

const pollMs = 100;

export class OutboxSender {
  readonly #clerks: EntityHandle<typeof Clerk>;
  readonly #databases: readonly Database[];
  readonly #runtime: Runtime;
  /** The clerk that awaits the end of each run, by the run's id. */
  readonly #listeners = new Map<string, string>();
  #sent = 0;

  /** @param databases - The databases that hold the outbox messages of the clerks and the runs. */
  constructor(clerks: EntityHandle<typeof Clerk>, databases: readonly Database[], runtime: Runtime) {
    this.#clerks = clerks;
    this.#databases = databases;
    this.#runtime = runtime;
  }

  /** Resolves when the run has consumed the message, or with the error code of each failure that the clerk got. */
  async send(to: string, content: Content): Promise<string | undefined> {
    const id = String((this.#sent += 1));
    const ref = this.#clerks.get(id);
    if ('start' in content && content.onEnd !== undefined) this.#listeners.set(to, id);
    await untilAnswered(this.#runtime, () => ref.ask.send({ to, content }));
    for (const receiver of [`${Payment.name}/${to}`, `${Clerk.name}/${id}`])
      await this.#untilDelivered(receiver);
    const failures = await untilAnswered(this.#runtime, () => ref.ask.failures());
    return failures.length === 0 ? undefined : failures.join(', ');
  }

  /** Returns the `onEnd` messages that the run has sent so far, or undefined if its start asked for none. */
  async readEnds(runId: string): Promise<readonly RunEnded<string>[] | undefined> {
    const id = this.#listeners.get(runId);
    if (id === undefined) return undefined;
    await this.#untilDelivered(`${Clerk.name}/${id}`);
    return untilAnswered(this.#runtime, () => this.#clerks.get(id).ask.ends());
  }

  async #untilDelivered(receiver: string): Promise<void> {
    for (const database of this.#databases)
      while ((await database.queued(receiver)) > 0) await pause(this.#runtime, pollMs);
  }
}

/** Repeats a call until a worker answers it. The operator reports a call that never returns. */
export async function untilAnswered<T>(runtime: Runtime, call: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isActorError(error)) throw error;
      await pause(runtime, pollMs);
    }
  }
}

// Runs an overload test in three phases, with no pause between them: a load that passes, the overload or fault, and the
// first load again. It fails unless the first load passes again within two timeouts.

import { isActorError, type Runtime } from '@actor/core';
import type { Simulation } from '@actor/core/testkit';
import { expect } from 'vitest';

export interface Load {
  readonly perSecond: number;
  /** @param index - counts the calls of this phase */
  readonly call: (id: string, index: number) => Promise<unknown>;
}

export interface Phases {
  readonly timeoutMs: number;
  /** It lasts for two timeouts before the trouble, and for four after it. */
  readonly normal: Load;
  readonly trouble: Load & { readonly forMs: number };
  /** Schedules the start of a call. The default is the simulation's timer. */
  readonly schedule?: (afterMs: number, start: () => void) => unknown;
}

export const rejected = 'ACTOR_MAILBOX_FULL none';

/** Resolves with `ok`, or with the code and outcome of the error. */
export const resultOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'ok',
    (error: unknown) => (isActorError(error) ? `${error.code} ${error.outcome}` : String(error)),
  );

export function tally(results: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const result of results) counts[result] = (counts[result] ?? 0) + 1;
  return counts;
}

/** Resolves with the results of the trouble's calls, whose ids are their indexes. The caller advances the time. */
export async function runPhases(simulation: Simulation, phases: Phases): Promise<string[]> {
  const { timeoutMs, normal, trouble, schedule = (ms, start) => simulation.after(ms, start) } = phases;
  let endMs = 0;
  const offer = (prefix: string, { perSecond, call }: Load, forMs: number): Promise<string[]> => {
    const startMs = (endMs += forMs) - forMs;
    const start = (_: unknown, at: number): Promise<string> =>
      resultOf(
        new Promise((resolve) => {
          schedule(startMs + (1_000 * at) / perSecond, () => resolve(call(`${prefix}${at}`, at)));
        }),
      );
    return Promise.all(Array.from({ length: Math.ceil((perSecond * forMs) / 1_000) }, start));
  };
  const troubleAtMs = simulation.nowMs + 2 * timeoutMs;
  // A call that is still in flight when the trouble begins belongs to the trouble.
  const callBefore: Load['call'] = (id, at) =>
    normal.call(id, at).catch((error: unknown) => {
      if (simulation.nowMs < troubleAtMs) throw error;
    });
  const [before, during, , after] = await Promise.all([
    offer('before-', { ...normal, call: callBefore }, 2 * timeoutMs),
    offer('', trouble, trouble.forMs),
    offer('recovering-', normal, 2 * timeoutMs),
    offer('after-', normal, 2 * timeoutMs),
  ]);
  expect(tally(before), 'before the trouble').toEqual({ ok: before.length });
  expect(tally(after), 'from two timeouts after the trouble').toEqual({ ok: after.length });
  return during;
}

/** Makes a simulated clock advance while a handler computes with `work()`, as a real one does. */
export function advanceClockDuringWork(
  simulation: Simulation,
  runtime: Runtime & { readonly heldUntilUs: number },
): void {
  const clock = runtime.monotonicMs.bind(runtime);
  runtime.monotonicMs = () => clock() + Math.max(0, runtime.heldUntilUs / 1_000 - simulation.nowMs);
}

// An entity type that shows how its payloads, its deadline and its keys are treated.

import { type ActorError, type ActorRef, ask, durable, protocol, reliable } from '@actor/core';
import { expect } from 'vitest';
import type { TestCluster } from '../src/index.ts';

export const Probe = protocol('probe', {
  add: ask<void, number>(),
  typeOf: ask<object, string>(),
  wait: ask<number>(),
});
export type ProbeRef = ActorRef<typeof Probe>;

/** The `sleep` of the running test. A handler has no other way to wait in simulated time. */
let sleep: ((ms: number) => Promise<void>) | undefined;

export const probeDefinition = {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx: { state: { total: number } }) => ++ctx.state.total,
    typeOf: (_: unknown, value: object) => value.constructor.name,
    wait: async (_: unknown, ms: number) => sleep?.(ms),
  },
};
export const probe = durable(Probe, probeDefinition);

export class Money {
  cents = 1;
}

export const defaultRules = {
  payload: 'Object',
  slowHandler: 'ACTOR_REMOTE',
  lateRepeat: 'ACTOR_REPLY_EXPIRED',
};

const codeOf = (error: unknown): string => (error as ActorError).code;

export const addOnce = (ref: ProbeRef, key: string): Promise<number> =>
  reliable(ref).ask.add(undefined, { key });

/** Repeats a call whose reply was `first`, and says what became of it. */
export const repeat = (ref: ProbeRef, key: string, first: number): Promise<string> =>
  addOnce(ref, key).then((total) => (total === first ? 'gets its reply' : 'runs again'), codeOf);

/** Says whether a handler may take this long. */
export function runSlowHandler(t: TestCluster<unknown>, ref: ProbeRef, ms = 30_100): Promise<string> {
  ({ sleep } = t);
  return ref.ask.wait(ms, { timeoutMs: 60_000 }).then(() => 'finishes', codeOf);
}

export async function observeRules(t: TestCluster<ProbeRef>): Promise<typeof defaultRules> {
  const payload = await t.app.ask.typeOf(new Money());
  expect(await runSlowHandler(t, t.app, 29_900)).toBe('finishes');
  const slowHandler = await runSlowHandler(t, t.app);
  const first = await addOnce(t.app, 'k');
  await t.skip(11 * 86_400_000);
  // A write removes what has expired.
  await t.app.ask.add();
  return { payload, slowHandler, lateRepeat: await repeat(t.app, 'k', first) };
}

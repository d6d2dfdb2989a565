// The runs and keys that 4187d223 stores before the deploy. The id of a run starts with its label.

import { expect, vi } from 'vitest';
import type { Original } from './copies.ts';

export type Ask = (name: string, input?: unknown) => Promise<unknown>;

export const dayMs = 86_400_000;
/** Each account has keyed asks, whose replies count from 1, and then keyed tells. */
export const [asksPerAccount, keysPerAccount] = [8, 10];
const waveCount = 16;
const waveGapMs = 30_000;

export interface Runs extends Original {
  readonly label: string;
}

export interface Wave extends Runs {
  /** The time at which these runs expire. */
  readonly dueMs: number;
}

export interface Stored {
  readonly accounts: Original;
  /** Ended runs that expire long after the test. */
  readonly done: Runs;
  /** Runs that wait for an approval. */
  readonly waiting: Runs;
  /** More of those, which are few enough to list again and again. */
  readonly listed: Runs;
  /** Ended runs that expire during the test, one wave after the other. */
  readonly waves: readonly Wave[];
  /** The result of every run. */
  readonly result: unknown;
}

const runsOf = (label: string, count: number): Runs => ({
  type: 'order',
  id: `${label}-`,
  label,
  count: Math.ceil(count),
});

/** Stores one original of each kind, for `count` runs and as many keys. The node's clock advances by almost a day. */
export async function storeOriginals(ask: Ask, count: number): Promise<Stored> {
  const waves: Wave[] = [];
  for (let at = 0; at < waveCount; at++) {
    const wave = runsOf(`wave${at}`, (0.05 * count) / waveCount);
    await ask('run', wave);
    const { items } = (await ask('find', { where: { label: wave.label } })) as { items: { since: Date }[] };
    waves.push({ ...wave, dueMs: new Date(items[0]?.since ?? NaN).getTime() + dayMs });
    await ask('skip', waveGapMs);
  }
  await ask('skip', dayMs - 3_600_000);

  const [done, waiting, listed] = [
    runsOf('done', 0.7 * count),
    runsOf('waiting', 0.25 * count),
    runsOf('listed', 200),
  ];
  const result = await ask('run', done);
  for (const runs of [waiting, listed]) await ask('start', runs);
  await vi.waitFor(async () => expect(await ask('count', { state: 'waiting' })).toBe(2), 60_000);
  const askKeys = Array.from({ length: asksPerAccount }, (_, at) => `add $reply old-${at}`);
  const accounts = { type: 'account', id: 'account-', count: Math.ceil(count / keysPerAccount), askKeys };
  for (let at = 0; at < keysPerAccount; at++)
    await ask(at < asksPerAccount ? 'add' : 'bump', { id: accounts.id, key: `old-${at}` });
  return { accounts, done, waiting, listed, waves, result };
}

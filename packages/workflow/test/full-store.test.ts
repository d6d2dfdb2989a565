// Tests that a step does not run again just because the store has no space for its outcome.

import { memoryStateStore } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, World } from './world.ts';

test('a finished step waits for space in a full store, and the run then continues', async () => {
  const world = new World();
  let mails = 0;
  const code = workflow(Job, (run) =>
    run.step('mail', () => {
      world.isStoreFull = true;
      return (mails += 1);
    }),
  );
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(300_000);
  world.isStoreFull = false;
  expect(await world.settle(one.result())).toBe(1);
  expect(mails).toBe(1);
});

test('a running step is not repeated when the store has no space for a message to its run', async () => {
  const world = new World();
  let mails = 0;
  const code = workflow(Job, (run) =>
    run.step('mail', () => {
      mails += 1;
      return world.sleep(5_000);
    }),
  );
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  world.isStoreFull = true;
  const sent = one.tell.note('hello');
  sent.catch(() => {});
  await world.pass(10_000);
  world.isStoreFull = false;
  await world.settle(one.result(), 120_000);
  expect(mails).toBe(1);
});

test('while the store is full, status() returns the stored state and cancel() rejects with ACTOR_STORAGE_FULL', async () => {
  const world = new World();
  const code = workflow(Job, (run) => run.step('mail', () => void (world.isStoreFull = true)));
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(100_000);
  expect(await world.settle(one.status())).toMatchObject({ state: 'running' });
  const error = await world.settle(one.cancel('too late').catch((thrown: unknown) => thrown));
  expect(error).toMatchObject({ code: 'ACTOR_STORAGE_FULL', outcome: 'unknown' });
});

test('a run whose history can never fit into its store becomes stuck and can be cancelled', async () => {
  const world = new World();
  const code = workflow(Job, (run) => run.step('report', () => 'x'.repeat(12_000)));
  const store = memoryStateStore({ valueMaxBytes: 10_000 });
  const one = (await world.node('a', code, { store, stateLoss: 'accepted' })).get('1');
  await world.settle(one.start(''));
  await world.pass(1_200_000);
  expect(await world.settle(one.status())).toMatchObject({ state: 'stuck' });
  expect(await world.settle(one.cancel('too large'))).toMatchObject({ state: 'cancelled' });
});

test.each([8, 9])(
  'a full store of version %i lets waiting runs be cancelled and deleted',
  async (version) => {
    const world = new World({ hasRaft: true });
    const undone: string[] = [];
    const code = workflow(Job, async (run) => {
      await run.step('book', () => 1, { undo: () => void undone.push(run.id) });
      await run.until('note');
    });
    const store = memoryStateStore({ totalMaxBytes: 100_000 });
    const runs = await world.node('a', code, { store, stateLoss: 'accepted' });
    if (version === 9) await world.settle(world.cluster('a').upgrade());
    let count = 0;
    const start = (bytes: number, id = `${(count += 1)}`) =>
      world.settle(runs.get(id).start('x'.repeat(bytes), { timeoutMs: 1_000 })).then(
        () => true,
        () => false,
      );
    async function fill(): Promise<void> {
      for (const bytes of [10_000, 1_000, 100, 1]) while (await start(bytes));
      await world.pass(10_000);
    }
    for (const id of ['cancelled', 'deleted']) await start(10_000, id);
    await fill();
    await world.settle(runs.get('cancelled').cancel('no room'));
    await world.pass(1_000);
    expect(await world.settle(runs.get('cancelled').status())).toMatchObject({ state: 'cancelled' });
    await world.settle(runs.get('cancelled').delete());
    await fill();
    await world.settle(runs.get('deleted').delete({ cancel: true }));
    expect(undone).toEqual(['cancelled', 'deleted']);
    expect(await start(1_000)).toBe(true);
  },
);

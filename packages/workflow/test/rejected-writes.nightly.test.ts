// Tests that a step runs once although the store rejects the write that has both its outcome and an outbox message.

import { describe, expect, test } from 'vitest';
import { FinalError } from '../src/index.ts';
import { OwnerWorld } from './owner-world.ts';
import { jobOf, pay, WalletWorld } from './wallet-world.ts';
import type { World } from './world.ts';

describe.each(['isStoreFull', 'isStoreDown', 'losesReplies'] as const)('while %s', (fault) => {
  /** Returns the body of a step that counts its calls. The first one makes the store fail for 45 seconds. */
  function createFaultyStep(world: World): () => number {
    let calls = 0;
    return () => {
      if (calls === 0) world[fault] = true;
      void world.sleep(45_000).then(() => (world[fault] = false));
      return (calls += 1);
    };
  }

  test.each([
    ['a snapshot', ''],
    ['an event', 'x'.repeat(3_000)],
  ])('a result that is written with a call in %s is stored once', async (_, filler) => {
    const world = new WalletWorld();
    const step = createFaultyStep(world);
    const code = jobOf(async (run) => {
      await run.step('fill', () => filler);
      return pay(run, await run.step('count', step));
    });
    await world.settle((await world.boot(code)).get('1').start(''));
    await world.pass(90_000);
    expect([await world.log(), await world.queuedInAll()]).toEqual([[-1], 0]);
  });

  test('a failure that is written with a call is stored once', async () => {
    const world = new WalletWorld();
    const step = createFaultyStep(world);
    const fail = (): Promise<never> => Promise.reject(new FinalError(`${step()}`));
    const code = jobOf((run) =>
      run.step('count', fail).catch(({ message }: Error) => pay(run, Number(message))),
    );
    await world.settle((await world.boot(code)).get('1').start(''));
    await world.pass(90_000);
    expect(await world.log()).toEqual([-1]);
  });

  test('an undo that is written with the onEnd message is stored once', async () => {
    const world = new OwnerWorld();
    const [step, undone] = [createFaultyStep(world), [] as number[]];
    const code = jobOf(async (run) => {
      await run.step('book', () => {}, { undo: () => void undone.push(step()) });
      throw new FinalError('sold out');
    });
    await world.boot(code);
    await world.send(['start', '1', '']);
    await world.pass(90_000);
    expect([undone, await world.heard()]).toMatchObject([[1], [{ state: 'cancelled' }]]);
  });

  test('a result that is written with the onEnd message is stored once', async () => {
    const world = new OwnerWorld();
    const step = createFaultyStep(world);
    await world.boot(
      jobOf((run) => run.step('count', step)),
      { keepMs: 0 },
    );
    await world.send(['start', '1', '']);
    await world.pass(90_000);
    expect(await world.heard()).toEqual([{ id: '1', state: 'done', result: 1 }]);
  });
});

// Tests which step gets the next permit of `stepsMax`.

import { expect, test } from 'vitest';
import { PrioritySemaphore } from '../src/worker/priority-semaphore.ts';
import { jobOf } from './wallet-world.ts';
import { ids, World } from './world.ts';

test.each([1, 10])(
  "one run's many steps delay another run by one step at most (stepsMax %i)",
  async (stepsMax) => {
    const world = new World();
    const code = jobOf((run, count) =>
      Promise.all(
        ids(Number(count)).map((id) => run.step(id, () => world.sleep(count === '1' ? 10 : 10_000))),
      ),
    );
    const runs = await world.node('a', code, { stepsMax });
    await world.settle(runs.get('large').start('60'));
    await world.pass(1_000);
    await world.settle(runs.get('small').run('1'), stepsMax === 1 ? 20_000 : 10_000);
    expect(await world.settle(runs.get('large').status())).toMatchObject({ state: 'running' });
  },
);

test('a permit goes to the highest priority, then to the holder with the fewest, and then in turns', async () => {
  const semaphore = new PrioritySemaphore(3);
  const held = ['a', 'a', 'b'].map((holder) => semaphore.acquire(0, holder));
  const order: string[] = [];
  for (const [name, priority] of [
    ['a1', 0],
    ['b1', 0],
    ['c1', 0],
    ['c2', 0],
    ['d1', 0],
    ['a2', 1],
  ] as const) {
    const permit = semaphore.acquire(priority, name[0]);
    void permit.granted?.then(() => (order.push(name), permit.release()));
  }
  held[2]?.release();
  for (let turns = 0; turns < 10; turns += 1) await Promise.resolve();
  expect(order).toEqual(['a2', 'b1', 'c1', 'd1', 'c2', 'a1']);
});

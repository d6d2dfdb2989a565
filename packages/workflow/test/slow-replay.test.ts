import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { Job, never, World } from './world.ts';

/** Starts a run, and restarts its node with a client whose start-up is `setUp`. */
async function replayAfter(setUp: (world: World) => Promise<void>, hasListener = false) {
  const world = new World();
  const code = (connect: () => unknown) =>
    workflow(Job, async (run) => {
      if (hasListener) void run.until('note').then(() => {});
      await connect();
      await run.step('charge', () => {});
      await run.sleep('cool-off', 1_000);
      return 'shipped';
    });
  await world.settle(
    (
      await world.node(
        'a',
        code(() => world.sleep(10)),
      )
    )
      .get('1')
      .start(''),
  );
  await world.pass(100);
  const one = (await world.deploy(code(() => setUp(world)))).get('1');
  return world.settle(one.result({ timeoutMs: Infinity }));
}

test.each([false, true])(
  'a slow start is not taken for changed code (with a listener: %s)',
  async (hasListener) => {
    expect(await replayAfter((world) => world.sleep(20_000), hasListener)).toBe('shipped');
  },
);

test('a replay that never reaches its next step makes the run stuck, and the error names both causes', async () => {
  await expect(replayAfter(never)).rejects.toThrow(/asks for nothing.*run\.version.*something slow/);
});

// What the holds of a fair queue do while their run waits, also in several branches, queues and locks.
import { expect, test } from 'vitest';
import { Counter, down, hour, Lock, Others, scenario } from './fair-queue-scenario.ts';

test.each(['step', 'timeout', 'sibling', 'lost sleep'])(
  'a run gives its slot back while a later step waits for a limit (%s)',
  (before) =>
    scenario(
      { atOnce: 1 },
      (run, { tenant, Slots, work }) =>
        Slots.hold(
          run,
          'slot',
          tenant,
          async () => {
            const prepare = () => run.step('prepare', () => {});
            if (before === 'lost sleep') await Promise.race([prepare(), run.sleep('patience', hour)]);
            else if (before !== 'timeout') await prepare();
            const post = run.step('post', work(), { limit: { name: tenant, atOnce: 1 } });
            await Promise.all([post, before === 'sibling' && run.sleep('other work', 1_000)]);
          },
          { timeoutMs: before === 'timeout' ? hour : undefined },
        ),
      async (sim, helpers) => {
        await sim.app.limits.get('a').pause();
        await helpers.start(sim, 'a1 b1');
        await sim.sleep(2_000);
        expect(helpers.log).toEqual(['b1']);
        await sim.sleep(20_000);
        helpers.writes = 0;
        await sim.sleep(90_000);
        expect(helpers.writes).toBe(0);
        await sim.app.limits.get('a').resume();
        await sim.sleep(1_000);
        expect(helpers.log).toEqual(['b1', 'a1']);
      },
    ),
);

test.each(['x', 'y'])('a paused tenant (%s) does not delay another tenant of the same run', (paused) =>
  scenario(
    {},
    (run, { Slots, work }) =>
      Promise.all(
        ['x', 'y', 'x', 'y'].map((name) =>
          Slots.hold(run, 'slot', name, () => run.step('post', work(2_000), { limit: { name, atOnce: 1 } })),
        ),
      ),
    async (sim, helpers) => {
      await sim.app.limits.get(paused).pause();
      await helpers.start(sim, 'a1');
      await sim.sleep(6_000);
      expect(helpers.log).toHaveLength(2);
      await sim.sleep(20_000);
      helpers.writes = 0;
      await sim.sleep(90_000);
      expect(helpers.writes).toBe(0);
      await sim.app.limits.get(paused).resume();
      await sim.app.runs.get('a1').result();
    },
  ),
);

test('the parallel steps of a hold start together', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) =>
      hold(() => Promise.all([run.step('one', work(3_000)), run.step('other', work())])),
    async (sim, { log, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(3_500);
      expect(log).toEqual(['a1', 'a1', 'b1', 'b1']);
    },
  ));

test('a step that waits for its limit does not delay the timeout of its hold', () =>
  scenario(
    {},
    (run, { hold, work }) =>
      hold(() =>
        Promise.race([
          run.step('post', work(), { limit: { name: 'a', atOnce: 1 } }),
          run.sleep('patience', 3_000),
        ]),
      ),
    async (sim, { log }) => {
      await sim.app.limits.get('a').pause();
      await sim.app.runs.get('a1').run('a');
      expect(log).toEqual([]);
    },
  ));

test('runs that enter two fair queues in opposite orders both finish', () =>
  scenario(
    { atOnce: 1 },
    (run, { tenant, Slots, work }) => {
      const [outer, inner] = tenant === 'a' ? [Slots, Others] : [Others, Slots];
      return outer.hold(run, 'outer', tenant, async () => {
        await run.step('prepare', work(1_000));
        await inner.hold(run, 'inner', tenant, () => run.step('post', work()));
      });
    },
    async (sim, { log, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(10_000);
      expect(log).toHaveLength(4);
    },
  ));

test('a run that waits for a lock leaves its slot to the holder, and gets one again before it continues', () =>
  scenario(
    { atOnce: 1 },
    (run, { tenant, hold, work }) =>
      hold(async () => {
        await Lock.hold(run, 'lock', 'key', async () => {
          if (tenant === 'b') return run.entities(Counter).get('call').ask.add();
          await run.step('post', ({ attempt }) => (attempt === 1 ? down() : work()()));
        });
        await run.step('leave', work(5_000));
      }),
    async (sim, { log, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(4_000);
      expect(log).toEqual(['a1', 'a1']);
      await sim.sleep(10_000);
      expect(log).toEqual(['a1', 'a1', 'call', 'b1']);
    },
  ));

test('a run replays a hold whose name a later lock has too', () =>
  scenario(
    {},
    async (run, { hold, work }) => {
      await hold(() => run.step('post', work()), 'turn');
      await Lock.hold(run, 'turn', 'key', () => run.sleep('work', 20_000));
    },
    async (sim, { log, start }) => {
      await start(sim, 'a1');
      await sim.sleep(1_000);
      await sim.crash();
      await sim.app.runs.get('a1').result({ timeoutMs: 60_000 });
      expect(log).toEqual(['a1']);
    },
  ));

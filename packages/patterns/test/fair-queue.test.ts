// How a fair queue combines with a step's other permits, and what its holds cost.
import { expect, test } from 'vitest';
import { Counter, down, hour, scenario } from './fair-queue-scenario.ts';

test('tenants whose limits are paused hold no slot, cost no writes, and continue in order', () =>
  scenario(
    {},
    (run, { tenant, hold, work }) =>
      hold(() => run.step('post', work(), { limit: { name: tenant, atOnce: 1 } })),
    async (sim, helpers) => {
      for (const tenant of 'ab') await sim.app.limits.get(tenant).pause();
      await helpers.start(sim, 'a1 a2 a3 b1 b2 c1');
      await sim.sleep(100);
      expect(helpers.log).toEqual(['c1']);
      await sim.sleep(10_000);
      helpers.writes = 0;
      await sim.sleep(180_000);
      expect(helpers.writes).toBe(0);
      await sim.app.limits.get('a').resume();
      await sim.sleep(1_000);
      expect(helpers.log).toEqual(['c1', 'a1', 'a2', 'a3']);
    },
  ));

test('a hold of one step adds no write and no entry to its run', () =>
  scenario(
    {},
    (run, { tenant, hold, work }) =>
      tenant === 'a' ? hold(() => run.step('post', work())) : run.step('post', work()),
    async (sim, helpers) => {
      const costOf = async (id: string) => {
        helpers.writes = 0;
        await helpers.start(sim, id);
        await sim.sleep(1_000);
        return [helpers.writes, (await sim.app.runs.get(id).history()).entries.length];
      };
      await costOf('a0');
      expect(await costOf('a1')).toEqual(await costOf('b1'));
    },
  ));

test.each(['first', 'second', 'stuck'])(
  'a run gives its slot back while it waits for a retry (%s)',
  (failing) =>
    scenario(
      { atOnce: 1 },
      (run, { tenant, hold, work }) =>
        hold(async () => {
          const retry = { max: failing === 'stuck' ? 0 : 1, delayMs: () => hour };
          if (failing !== 'first') await run.step('prepare', () => {});
          await run.step(
            'post',
            ({ attempt }) => (tenant === 'a' && attempt === 1 ? down() : work(10_000)()),
            { retry },
          );
        }),
      async (sim, { log, start }) => {
        await start(sim, 'a1 b1');
        await sim.sleep(1_000);
        expect(log).toEqual(['b1']);
        expect(await sim.app.slots.status('a').get()).toEqual({ holders: [], waiting: 0 });
        await sim.app.runs.get('b1').result({ timeoutMs: 60_000 });
        await sim.app.runs.get('a1').cancel();
      },
    ),
);

test("a tenant gets only its share of the node's stepsMax, and its backlog waits in the store", () =>
  scenario(
    { atOnce: 8, stepsMax: 4 },
    (run, { tenant, hold, work }) => hold(() => run.step('post', work(tenant === 'a' ? 30_000 : 0))),
    async (sim, { log, start }) => {
      await start(sim, 'a1 a2 a3 a4 a5 a6 a7 a8 a9 a10 a11 a12');
      await sim.sleep(5_000);
      await start(sim, 'b1');
      expect(log).toEqual(['a1', 'a2', 'b1']);
      expect(await sim.app.slots.status('a').get()).toEqual({ holders: ['a1', 'a2'], waiting: 10 });
      expect(await sim.app.runs.count({ where: { state: 'queued' } })).toBeGreaterThanOrEqual(3);
      await sim.sleep(180_000);
      expect(log.slice(3)).toEqual(['a3', 'a4', 'a5', 'a6', 'a7', 'a8', 'a9', 'a10', 'a11', 'a12']);
    },
  ));

test('a step keeps its order and rate while other tenants fill the pool', () =>
  scenario(
    { atOnce: 1 },
    (run, { tenant, hold, work }) =>
      hold(() =>
        run.step(
          'post',
          work(tenant === 'a' ? 0 : 700),
          tenant === 'a' ? { limit: { name: 'a', perSecond: 0.5 } } : {},
        ),
      ),
    async (sim, { log, times, start }) => {
      await start(sim, 'a1 a2 a3 a4 a5 b1 b2 b3 b4 b5 b6 b7 b8 c1 c2 c3 c4 c5 c6 c7 c8');
      await sim.sleep(20_000);
      expect(log.filter((id) => id.startsWith('a'))).toEqual(['a1', 'a2', 'a3', 'a4', 'a5']);
      expect(log).toHaveLength(21);
      const starts = times.filter((_, at) => log[at]?.startsWith('a'));
      for (const [at, ms] of starts.slice(1).entries()) {
        expect(ms - (starts[at] ?? 0)).toBeGreaterThanOrEqual(2_000);
        expect(ms - (starts[at] ?? 0)).toBeLessThan(4_000);
      }
    },
  ));

test("new runs don't overtake their tenant's stored backlog", () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) => hold(() => run.step('post', work(200))),
    async (sim, { log, start }) => {
      const ids = Array.from({ length: 16 }, (_, at) => `a${at}`);
      await start(sim, ids.slice(0, 8).join(' '));
      await sim.sleep(600);
      for (const id of ids.slice(8)) await start(sim, id).then(() => sim.sleep(150));
      await sim.sleep(5_000);
      expect(log).toEqual(ids);
    },
  ));

test('a body that ignores its timeout keeps its slot until it ends', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) =>
      hold(() =>
        run.step('post', work(5_000), { timeoutMs: 1_000, retry: { max: 0, exhausted: 'throw' } }),
      ).catch(() => {}),
    async (sim, { times: starts, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(12_000);
      expect((starts[1] ?? 0) - (starts[0] ?? 0)).toBeGreaterThanOrEqual(5_000);
    },
  ));

test('a later step of a run that is cancelled without undo keeps the slot until its body ends', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) =>
      hold(() => run.step('prepare', () => {}).then(() => run.step('post', work(10_000)))),
    async (sim, { times: starts, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(3_000);
      await sim.app.runs.get('a1').cancel('now', { undo: false });
      await sim.sleep(20_000);
      expect((starts[1] ?? 0) - (starts[0] ?? 0)).toBeGreaterThanOrEqual(10_000);
    },
  ));

test('tenants take turns at a limit that they share', () =>
  scenario(
    { atOnce: 10 },
    (run, { hold, work }) =>
      hold(() => run.step('post', work(), { limit: { name: 'provider', perSecond: 1 } })),
    async (sim, { log, start }) => {
      await start(sim, 'a1 a2 a3 a4 a5 a6 b1 b2');
      await sim.sleep(10_000);
      expect(log).toEqual(['a1', 'a2', 'b1', 'a3', 'b2', 'a4', 'a5', 'a6']);
    },
  ));

test('a sleeping run keeps its slot through a crash, without writes, until an operator takes it', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) => hold(() => run.step('enter', work()).then(() => run.sleep('work', 5 * hour))),
    async (sim, helpers) => {
      await helpers.start(sim, 'a1 b1');
      await sim.crash();
      await sim.sleep(60_000);
      helpers.writes = 0;
      await sim.sleep(180_000);
      expect([helpers.log, helpers.writes]).toEqual([['a1'], 0]);
      const seen: unknown[] = [];
      const unsubscribe = sim.app.slots.status('b').subscribe(({ value }) => value && seen.push(value));
      await sim.sleep(3_000);
      expect(await sim.app.slots.forceRelease('b', 'a1')).toBe(false);
      expect(await sim.app.slots.forceRelease('a', 'a1')).toBe(true);
      await sim.sleep(3_000);
      unsubscribe();
      expect(helpers.log).toEqual(['a1', 'b1']);
      expect(seen).toEqual([
        { holders: [], waiting: 1 },
        { holders: ['b1'], waiting: 0 },
      ]);
    },
  ));

test('a hold that begins with a call gets its slot first', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold }) =>
      hold(async () => {
        await run.entities(Counter).get(run.id).ask.add();
        await run.sleep('work', 20_000);
      }),
    async (sim, { log, start }) => {
      await start(sim, 'a1 b1');
      await sim.sleep(15_000);
      expect(log).toEqual(['a1']);
      await sim.app.runs.get('b1').result({ timeoutMs: 60_000 });
      expect(log).toEqual(['a1', 'b1']);
    },
  ));

test('a hold with a timeout calls no body after it, and leaves the queue', () =>
  scenario(
    { atOnce: 1 },
    (run, { tenant, Slots, work }) =>
      Slots.hold(run, 'slot', tenant, () => run.step('post', work(20_000)), { timeoutMs: 5_000 }).catch(
        async (error: { code: string }) => (await run.sleep('afterwards', 1_000), error.code),
      ),
    async (sim, { log, start }) => {
      await start(sim, 'a1 b1');
      expect(await sim.app.runs.get('b1').result()).toBe('HOLD_TIMEOUT');
      expect(await sim.app.runs.get('a1').result({ timeoutMs: 60_000 })).toBeUndefined();
      expect(log).toEqual(['a1']);
    },
  ));

test('a hold inside another of the same queue shares its slot', () =>
  scenario(
    { atOnce: 1 },
    (run, { hold, work }) => hold(() => hold(() => run.step('post', work()), 'inner')),
    async (sim, { log }) => {
      await sim.app.runs.get('a1').run('a');
      expect(log).toEqual(['a1']);
    },
  ));

test('a workflow that the queue does not list gets an error instead of a slot', () =>
  expect(
    scenario(
      { workflows: [] },
      (run, { hold, work }) => hold(() => run.step('post', work())),
      (sim, { start }) => start(sim, 'a1'),
    ),
  ).rejects.toThrow(/must include "job", which calls hold/));

test("a step can't name its limit like that of a fair queue", () =>
  expect(
    scenario(
      {},
      (run, { work }) => run.step('post', work(), { limit: { name: 'fairQueue/', atOnce: 1 } }),
      (sim, { start }) => start(sim, 'a1'),
    ),
  ).rejects.toThrow(/which fair queues use/));

test('a step that has waited for both its limit and a slot leaves the slot to others until its limit is free', () => {
  const durations: Record<string, number> = { x1: 2_000, x2: 20_000, b1: 5_000 };
  return scenario(
    { atOnce: 1 },
    (run, { tenant, hold, work }) => {
      const limit = 'ax'.includes(tenant) ? { name: 'endpoint', atOnce: 1 } : undefined;
      const post = () => run.step('post', work(durations[run.id]), { limit });
      return tenant === 'x' ? post() : hold(post);
    },
    async (sim, { log, start }) => {
      await start(sim, 'x1 a1');
      await sim.sleep(500);
      await start(sim, 'b1');
      await sim.sleep(2_500);
      await start(sim, 'x2');
      await sim.sleep(4_000);
      await start(sim, 'c1');
      await sim.sleep(1_000);
      expect(log).toEqual(['x1', 'b1', 'x2', 'c1']);
      await sim.app.runs.get('a1').result({ timeoutMs: 20_000 });
    },
  );
});

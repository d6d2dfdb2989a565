// Growing waves, interrupted undos, and the erasure of what a bulk call stores.
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import type { RunHandle } from '@actor/workflow';
import { expect, test } from 'vitest';
import { callEveryMatch, type CallEveryMatchOptions, manyEntities } from '../src/index.ts';

type Options = Omit<CallEveryMatchOptions, 'name' | 'call' | 'undo'> & { brokenId?: string };
const Counter = protocol('counter', { add: ask<number, number>() });

const hostWith = ({ brokenId, ...options }: Options) =>
  defineApp((cluster) => {
    const counter = durable(Counter, {
      state: () => ({ value: 0 }),
      on: {
        add({ state, entityId }, amount) {
          if (amount < 0 && entityId === brokenId) throw new Error('planted');
          state.value += amount;
          return -amount;
        },
      },
    });
    const counters = manyEntities(cluster, counter, {
      index: { fields: ({ value }) => ({ value }), lists: [['value']] },
    });
    return {
      cluster,
      counters,
      raises: callEveryMatch(cluster, counters, {
        name: 'raise',
        call: 'add',
        undo: 'add',
        waveSize: 3,
        ...options,
      }),
      logs: cluster.entities(protocol('raise-undo-log', {})),
      values: async () => (await counters.find()).items.map(({ value }) => value).join(''),
    };
  });

const withCounters = (
  values: string,
  options: Options,
  body: (sim: TestCluster<ReturnType<ReturnType<typeof hostWith>>>) => unknown,
) =>
  testCluster(
    { host: hostWith(options), standalone: true, expectedErrors: [/planted|by an operator/] },
    async (sim) => {
      await Promise.all(
        [...values].map((value, at) => sim.app.counters.get(`${100 + at}`).ask.add(Number(value))),
      );
      await body(sim);
    },
  );
/** No field guards the undo, so a second one would show. */
const input = { where: {}, payload: 1 };

test('waves grow, and a check between them can cancel the run', () => {
  const seen: string[] = [];
  const check: Options['check'] = ({ id, progress }) => seen.push(`${id} ${progress.called}`) < 4;
  return withCounters(
    '5'.repeat(12),
    { waveSizes: [1, 2, 4], pauseMs: 5_000, check },
    async ({ app, now }) => {
      const startMs = now();
      await expect(app.raises.get('r').run(input)).rejects.toThrow(/check failed after 11 calls/);
      expect(seen).toEqual(['r 1', 'r 3', 'r 7', 'r 11']);
      expect(Math.round((now() - startMs) / 5_000)).toBe(4);
      expect(await app.values()).toBe('5'.repeat(12));
    },
  );
});

test('a range pauses only between waves that have matches', () =>
  withCounters('5'.padEnd(45, '1').repeat(6), { pauseMs: 10_000 }, async ({ app, now }) => {
    const startMs = now();
    await app.raises.get('r').run({ where: { value: { from: 5 } }, payload: 1 });
    expect(Math.round((now() - startMs) / 10_000)).toBe(1);
    expect(await app.counters.count({ where: { value: 6 } })).toBe(6);
  }));

const interruptions: Record<string, (pass: Pick<RunHandle, 'cancel' | 'delete'>) => unknown> = {
  stuck: () => {},
  cancelled: (pass) => pass.cancel('by an operator'),
  'cancelled without an undo': (pass) => pass.cancel('by an operator', { undo: false }),
  deleted: (pass) => pass.delete({ cancel: true }),
};

test.each(
  Object.keys(interruptions).flatMap((how) => ['open', 'finished', 'expired'].map((run) => [how, run])),
)('undo() makes the remaining calls once, if its pass is %s and its run was %s', (how, run) =>
  withCounters('5555555', { brokenId: '104', pauseMs: 2_000 }, async (sim) => {
    await sim.app.raises.get('r').start(input, { label: 'acme' });
    await sim.sleep(run === 'open' ? 3_000 : 5_000);
    await expect(sim.app.raises.undo('r')).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    expect(await sim.app.values()).toBe('6665655');
    const { items } = await sim.app.raises.find({ where: { label: 'acme', state: 'stuck' } });
    const passes = items.filter(({ id }) => id !== 'r');
    expect(passes).toHaveLength(1);
    for (const { id } of passes) await interruptions[how]?.(sim.app.raises.get(id));
    if (run === 'expired') await sim.skip(3 * 86_400_000);
    const { app } = await sim.deploy(hostWith({}));
    await Promise.all([app.raises.undo('r'), app.raises.undo('r')]);
    expect(await app.values()).toBe('5555555');
    expect(await app.logs.count()).toBe(0);
  }),
);

test.each([{ startedBy: 'ada' }, { label: 'acme' }, 'ada'])(
  'erasing %o deletes runs, passes and undo logs',
  (owner) =>
    withCounters('1111', { pauseMs: 2_000 }, async ({ app: { cluster, raises, logs, values }, sleep }) => {
      await raises.get('other').run(input);
      const others = await raises.count();
      const tags = { subject: 'ada', label: 'acme' };
      for (const id of ['finished', 'undone', 'deleted']) await raises.get(id).run(input, tags);
      await raises.undo('undone');
      await raises.get('deleted').delete();
      await raises.get('open').start(input, tags);
      await sleep(1_000);
      await (typeof owner === 'string' ? cluster.eraseWork(owner) : raises.erase(owner));
      expect([await raises.count(), await logs.count(), await values()]).toEqual([others, 1, '4444']);
    }),
);

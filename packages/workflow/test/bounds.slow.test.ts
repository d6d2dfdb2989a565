// Tests histories that outgrow a stored value, and the features that keep a history short.

import { memoryStateStore } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { pageProtocol } from '../src/worker/page-actor.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { day, ids, Job, World } from './world.ts';

describe('a history that is larger than a value of its store', () => {
  const resultOf = (id: string): string => id.padEnd(90_000, id);

  async function paged() {
    const [world, ran, undone] = [new World(), [] as string[], [] as boolean[]];
    const code = workflow(Job, async (run, input) => {
      if (input === 'empty') return run.until('price');
      const step = (id: string) =>
        run.step('tool', () => (ran.push(id), resultOf(id)), {
          undo: (result) => undone.push(result === resultOf(id)),
        });
      const results = [await step('first'), ...(await Promise.all(ids(14).map(step)))];
      if ((await run.until('note')).payload === 'again') return run.again('empty');
      return results.join() === ['first', ...ids(14)].map(resultOf).join();
    });
    await world.settle((await world.node('a', code)).get('1').start(''));
    await world.pass(1_000);
    const one = (await world.deploy(code)).get('1');
    const pages = async () => {
      const all: unknown[] = [];
      for await (const reminder of world.cluster('a').entities(pageProtocol('job')).allReminders())
        all.push(reminder);
      return all.length;
    };
    expect(await world.settle(pages())).toBeGreaterThan(2);
    return { world, one, ran, undone, pages: () => world.settle(pages()) };
  }

  test('a large history that is stored in pages is fully replayed after a restart, and deleted after the run', async () => {
    const { world, one, ran, pages } = await paged();
    expect((await world.settle(one.history())).entries[0]?.value).toBe(JSON.stringify(resultOf('first')));
    await world.settle(one.tell.note(''));
    expect([await world.settle(one.result()), ran.length]).toEqual([true, 15]);
    for (const _ of ids(2)) await world.jump(1.1 * day);
    expect(await pages()).toBe(0);
  });

  test('a page that checks whether it is used does not block the run that reads it', async () => {
    const { world, one } = await paged();
    const pages = world.cluster('a').entities(pageProtocol('job'));
    for (const { id } of (await world.settle(pages.find({}))).items) pages.get(id).tell.check();
    expect((await world.settle(one.history(), 500)).entries[0]?.value).toContain(resultOf('first'));
  });

  test("each undo receives its step's result even if that result was moved to a history page", async () => {
    const { world, one, undone } = await paged();
    await world.settle(one.cancel());
    await expect(world.settle(one.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(undone).toEqual(Array(15).fill(true));
  });

  test('run.again() deletes the stored pages of a large history', async () => {
    const { world, one, pages } = await paged();
    await world.jump(1.1 * day);
    await world.settle(one.tell.note('again'));
    await world.pass(1_000);
    expect([(await world.settle(one.history())).round, await pages()]).toEqual([2, 0]);
  });
});

test('a store with a larger value limit allows larger step results', async () => {
  const world = new World();
  const store = memoryStateStore({ valueMaxBytes: 16_000_000 });
  const code = workflow(Job, async (run) => (await run.step('fetch', () => 'x'.repeat(1_000_000))).length);
  const runs = await world.node('a', code, { store, stateLoss: 'accepted' });
  expect(await world.settle(runs.get('1').run(''))).toBe(1_000_000);
});

test.each([{ historyMaxSteps: 5 }, { historyMaxBytes: 500 }])(
  'a workflow can use run.usage to call run.again() before it exceeds the history limit %j',
  async (options) => {
    const world = new World();
    const code = workflow(Job, async (run, round) => {
      while (run.usage < 0.7) await run.step('work', () => {});
      return round.length < 2 ? run.again(`${round}+`) : round;
    });
    const one = (await world.node('a', code, options)).get('1');
    expect(await world.settle(one.run(''))).toBe('++');
    expect((await world.settle(one.history())).entries.length).toBeLessThan(6);
  },
);

test('a run rejects excessive polling asks before they fill its history, and still finishes', async () => {
  const world = new World();
  const code = workflow(Job, async (run) => {
    const due = new Date(run.now() + 60_000);
    for (let asked; (asked = await run.until('price', due));) asked.reply(7);
    return run.step('bill', () => 'billed');
  });
  const one = (await world.node('a', code, { historyMaxBytes: 25_000, historyMaxSteps: 10 })).get('1');
  await world.settle(one.start(''));
  const poll = async () => {
    for (const _ of ids(1_000)) await one.ask.price('');
  };
  await expect(world.settle(poll())).rejects.toThrow('use run.progress() and status()');
  expect(await world.settle(one.result({ timeoutMs: 120_000 }))).toBe('billed');
});

describe('progress', () => {
  test.each(['start', 'startAll'])(
    'status() returns the progress during a step and after the run has ended, for a run from %s',
    async (how) => {
      const world = new World();
      const code = workflow(Job, async (run) => {
        await run.step('work', () => {
          for (const id of ids(100)) run.progress({ done: Number(id) });
          return world.sleep(1_000);
        });
        run.progress('all');
      });
      const runs = await world.node('a', code);
      const [id = '1'] = how === 'startAll' ? await world.settle(runs.startAll([''])) : [];
      if (how === 'start') await world.settle(runs.get(id).start(''));
      await world.pass(100);
      expect((await world.settle(runs.get(id).status())).progress).toEqual({ done: 99 });
      await world.pass(1_000);
      expect(await world.settle(runs.get(id).status())).toMatchObject({ state: 'done', progress: 'all' });
      expect((await world.settle(runs.get(id).history())).entries).toHaveLength(1);
      expect(world.writes.length).toBeLessThan(6);
    },
  );

  test('a replay does not reset the progress to an earlier value', async () => {
    const code = workflow(Job, async (run) => {
      run.progress('first');
      await run.step('work', () => run.progress('second'));
      for (const _ of ids(2)) await run.until('note');
    });
    await testWorkflow(code, async (runs, { sleep }) => {
      await runs.get('1').start('');
      await sleep(day);
      await runs.get('1').tell.note('');
      expect((await runs.get('1').status()).progress).toBe('second');
    });
  });
});

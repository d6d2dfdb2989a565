import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, withHeaders } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { debounce, oneAtATime, type RunQueue } from '../src/index.ts';

/** An input's first letter is its key. */
const by = (text: string) => text.slice(0, 1);
const Job = protocol('job', { run: ask<string>() });
const full = { code: 'ACTOR_MAILBOX_FULL', retryable: true, outcome: 'none' };

function setUp(Queue: RunQueue<string>, { stepMs = 3_000, Hosted = Job, log = [] as string[] } = {}) {
  const sender = durable(
    protocol('sender', {
      send: ask<string>(),
      sendFor: ask<[string, string]>(),
    }),
    {
      on: {
        send: (ctx, text) => Queue.add(ctx, text),
        sendFor: (ctx, [subject, text]) => Queue.add(ctx, text, { subject }),
      },
    },
  );
  const host = defineApp((cluster) => {
    const job = workflow(Hosted, (run, text) =>
      run.step(
        'work',
        async ({ signal }) => {
          await sleepOn(cluster, stepMs, signal);
          if (text.endsWith('!')) throw new FinalError('failed');
          log.push(text);
        },
        { undo: () => sleepOn(cluster, 5_000).then(() => void log.push(`undo ${text}`)) },
      ),
    );
    const Adder = protocol('adder', { add: ask<string, string>() });
    const adder = cluster
      .entities(
        durable(Adder, { on: { add: async (_, text) => Queue.connect(cluster).add(text, { key: text }) } }),
      )
      .get('a');
    const ref = cluster.entities(sender).get('s');
    return {
      cluster,
      addAs: (subject: string, text: string) => withHeaders(adder, { subject }).ask.add(text),
      queue: Queue.host(cluster),
      entities: cluster.entities(Queue),
      runs: workflows(cluster, job),
      sender: ref.ask,
      sendAs: (subject: string, text: string) =>
        withHeaders(ref, { subject: 'clerk' }).ask.sendFor([subject, text]),
    };
  });
  return { log, options: { host, standalone: true } };
}

describe('oneAtATime', () => {
  test('runs follow each other through a failure and cancellations, and other keys do not wait', async () => {
    const { log, options } = setUp(oneAtATime('queue', { workflow: Job, by }));
    await testCluster(options, async ({ app: { queue, runs }, sleep }) => {
      const first = await queue.add('a1');
      await queue.add('a2!');
      const third = await queue.add('a3');
      const last = await queue.add('a4');
      await queue.add('b1');
      await sleep(1_000);
      expect(await queue.status('a').get()).toEqual({ waiting: 3, runId: first });
      expect((await queue.find({ orderBy: 'waiting', descending: true })).items[0]).toEqual({
        id: 'a',
        waiting: 3,
      });
      await queue.cancel(first);
      await queue.cancel(third);
      await runs.get(last).result();
      expect(log).toEqual(['b1', 'undo a1', 'undo a2!', 'a4']);
    });
  });

  test('a full queue rejects the input of a caller, and those of an entity wait in order', async () => {
    const Queue = oneAtATime('queue', { workflow: Job, by, waitingMax: 1 });
    const { log, options } = setUp(Queue);
    await testCluster(options, async ({ app, sleep }) => {
      for (const text of ['a1', 'a2', 'a3', 'a5']) await app.sender.send(text);
      await sleep(1_000);
      await expect(app.queue.add('a4', { timeoutMs: 1_000 })).rejects.toMatchObject(full);
      await sleep(20_000);
      expect(log).toEqual(['a1', 'a2', 'a3', 'a5']);
    });
  });

  test('an input that was rejected as full is added once by a repeat with its key', async () => {
    const { log, options } = setUp(oneAtATime('queue', { workflow: Job, by, waitingMax: 1 }));
    await testCluster(options, async ({ app, sleep }) => {
      for (const text of ['a1', 'a2']) await app.queue.add(text);
      const add = () => app.queue.add('a3', { key: 'k', timeoutMs: 1_000 });
      await expect(add()).rejects.toMatchObject(full);
      await sleep(4_000);
      expect(await add()).toBe(await add());
      await sleep(10_000);
      expect(log).toEqual(['a1', 'a2', 'a3']);
    });
  });

  test.each([{ startedBy: 'ada' }, { label: 'secret' }])(
    'erase(%o) leaves only the inputs of others',
    async (owner) => {
      const { log, options } = setUp(
        oneAtATime('queue', { workflow: Job, by, label: (text) => text.slice(1) }),
      );
      await testCluster(options, async ({ app, sleep }) => {
        await app.queue.add('a1', { subject: 'bob' });
        await Promise.all(Array.from({ length: 510 }, () => app.queue.add('asecret', { subject: 'ada' })));
        await app.queue.add('a2');
        await app.sendAs('ada', 'bsecret');
        await sleep(1_000);
        await expect(app.queue.erase({} as never)).rejects.toThrow(/either startedBy or label/);
        for (let round = 0; round < 2; round++) await app.queue.erase(owner, { timeoutMs: Infinity });
        expect((await app.cluster.exportPage({ type: 'queue' })).lines.join()).not.toMatch(/secret|"ada"/);
        await sleep(10_000);
        expect(log.toSorted()).toEqual(['a1', 'a2', 'undo bsecret']);
      });
    },
  );

  test('an input that a handler adds through the handle does not get the user who called that handler', () =>
    testCluster(setUp(oneAtATime('queue', { workflow: Job, by })).options, async ({ app }) => {
      await app.runs.get(await app.addAs('ada', 'a1')).result();
      expect(await app.runs.count({ where: { startedBy: 'ada' } })).toBe(0);
    }));

  test('each run has the user of its own input', () =>
    testCluster(setUp(oneAtATime('queue', { workflow: Job, by })).options, async ({ app, sleep }) => {
      await app.sendAs('ada', 'a1');
      await app.sender.send('a2');
      await app.sendAs('bob', 'a3');
      await sleep(10_000);
      for (const startedBy of ['ada', 'bob']) expect(await app.runs.count({ where: { startedBy } })).toBe(1);
    }));

  test('clear() discards more inputs than one write can delete, but no later one', async () => {
    const { log, options } = setUp(oneAtATime('queue', { workflow: Job, by }));
    await testCluster(options, async ({ app, sleep, storedBytes }) => {
      await app.queue.add('a1');
      await Promise.all(Array.from({ length: 1_100 }, () => app.queue.add('a'.repeat(1_000))));
      const fullBytes = storedBytes();
      await app.queue.clear('a');
      await app.queue.add('a2');
      await sleep(10_000);
      expect(log).toEqual(['a1', 'a2']);
      expect(fullBytes - storedBytes()).toBeGreaterThan(1_100_000);
    });
  });
});

describe('debounce', () => {
  test('the newest input runs last, although it arrives during a long run and before a crash', async () => {
    const { log, options } = setUp(debounce('queue', { workflow: Job, by, waitMs: 2_000 }), {
      stepMs: 70_000,
    });
    await testCluster(options, async (sim) => {
      for (const [text, pauseMs] of [
        ['a1', 500],
        ['a2', 3_000],
        ['a3', 3_000],
        ['a4', 0],
      ] as const) {
        await sim.app.queue.add(text);
        await sim.sleep(pauseMs);
      }
      await sim.crash();
      await sim.sleep(200_000);
      expect(log).toEqual(['a2', 'a4']);
    });
  });

  test('the newest input runs although its reminder never fires', async () => {
    const { log, options } = setUp(debounce('queue', { workflow: Job, by, waitMs: 2_000 }));
    await testCluster(options, async ({ app, sleep }) => {
      await app.queue.add('a1');
      await app.entities.forget('a', 'due');
      await sleep(70_000);
      expect(log).toEqual(['a1']);
    });
  });

  test("erase() leaves nothing of a user's waiting input", () =>
    testCluster(setUp(debounce('queue', { workflow: Job, by, waitMs: 600_000 })).options, async ({ app }) => {
      await app.queue.add('asecret', { subject: 'ada' });
      await app.queue.erase({ startedBy: 'ada' });
      expect((await app.cluster.exportPage({ type: 'queue' })).lines.join()).not.toMatch(/secret|"ada"/);
    }));

  test('inputs without a pause postpone a run only for waitMaxMs', async () => {
    const { log, options } = setUp(debounce('queue', { workflow: Job, by, waitMs: 2_000, waitMaxMs: 4_500 }));
    await testCluster(options, async ({ app, sleep }) => {
      for (let second = 0; second < 8; second++) await app.queue.add(`a${second}`).then(() => sleep(1_000));
      await sleep(10_000);
      expect(log).toEqual(['a4', 'a7']);
    });
  });
});

describe.each<[string, typeof oneAtATime]>([
  ['oneAtATime', oneAtATime],
  ['debounce', (name, options) => debounce(name, { ...options, waitMs: 0 })],
])('%s', (_name, define) => {
  test('an invalid input is rejected before it is stored', () =>
    testCluster(setUp(define('queue', { workflow: Job, by })).options, async ({ app }) => {
      await expect(app.queue.add('')).rejects.toThrow(/by\(\) must return a string/);
      await expect(app.queue.add('a'.repeat(100_000))).rejects.toThrow(/limit is 100000/);
      await expect(app.queue.cancel('a')).rejects.toThrow(/must be a result of add/);
      expect(await app.queue.count()).toBe(0);
    }));

  test('a schema transforms an input once, and a key adds it once', async () => {
    const Hosted = protocol('job', {
      run: ask(
        z.string().transform((text) => `${text}+`),
        z.void(),
      ),
    });
    const { log, options } = setUp(define('queue', { workflow: Hosted, by }), { Hosted });
    await testCluster(options, async ({ app, sleep }) => {
      expect(await app.queue.add('a', { key: 'k' })).toBe(await app.queue.add('a', { key: 'k' }));
      await sleep(10_000);
      expect(log).toEqual(['a+']);
    });
  });

  test.each(['queue', 'workflow'])(
    'an input that the %s rejects after a deploy waits for a migration',
    async (part) => {
      const { log, options } = setUp(define('queue', { workflow: Job, by }), { stepMs: 30_000 });
      const Hosted = protocol('job', { run: ask(z.string().regex(/1|new/), z.void()) });
      await testCluster(
        { ...options, expectedErrors: [/could not start|gave up on an outbox message/] },
        async (sim) => {
          for (const text of ['a1', 'a2']) await sim.app.queue.add(text);
          await sim.sleep(1_000);
          const broken = define('queue', { workflow: part === 'queue' ? Hosted : Job, by });
          await sim.deploy(setUp(broken, { Hosted, log }).options.host);
          await sim.sleep(200_000);
          expect((await sim.app.queue.status('a').get()).startError).toMatch(/invalid/i);
          const fixed = define('queue', {
            workflow: Hosted,
            by,
            version: 2,
            migrate: (text: string) => `${text} new`,
          });
          await sim.deploy(setUp(fixed, { Hosted, log }).options.host);
          await sim.sleep(100_000);
          expect(log).toEqual(['a1', 'a2 new']);
        },
      );
    },
  );

  test('after a rollback, an input of the newer version waits until it is cancelled', async () => {
    const newer = define('queue', { workflow: Job, by, version: 2, migrate: String });
    const { log, options } = setUp(newer, { stepMs: 30_000 });
    await testCluster({ ...options, expectedErrors: [/could not start/] }, async (sim) => {
      const [, runId] = [await sim.app.queue.add('a1'), await sim.app.queue.add('a2')];
      await sim.deploy(setUp(define('queue', { workflow: Job, by }), { log }).options.host);
      await sim.sleep(100_000);
      expect((await sim.app.queue.status('a').get()).startError).toMatch(/has version 2/);
      await sim.app.queue.cancel(runId);
      await sim.app.runs.get(await sim.app.queue.add('a3')).result();
      expect(log).toEqual(['a1', 'a3']);
    });
  });

  test('an idle queue is deleted', () =>
    testCluster(setUp(define('queue', { workflow: Job, by })).options, async ({ app, sleep, skip }) => {
      await app.queue.add('a1');
      await sleep(10_000);
      expect(await app.queue.count()).toBe(1);
      await skip(86_400_000);
      expect(await app.queue.count()).toBe(0);
    }));
});

// Tests that a run's requests share writes, and that a wave of calls is sent and recorded together.

import { ask, durable, protocol, reliable } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { jobOf, type JobRun, pay, Wallet, WalletWorld } from './wallet-world.ts';
import { ids, type World } from './world.ts';

/** Returns the first `count` notes. */
const collect = jobOf(async (run, count) => {
  const notes: string[] = [];
  while (notes.length < Number(count)) notes.push((await run.until('note')).payload.slice(0, 10));
  return notes;
});

/** Delays the next write of a run until the returned function is called. */
function holdNextWrite(world: World): () => void {
  let release = (): void => {};
  const released = new Promise<void>((resolve) => (release = resolve));
  world.replacesNextWrite = (write) => released.then(write);
  return release;
}

describe('messages and asks', () => {
  test('concurrent messages share writes, and arrive in order', async () => {
    const world = new WalletWorld();
    const run = (await world.boot(collect)).get('1');
    await world.settle(run.start('300'));
    const before = world.writes.length;
    await world.settle(Promise.all(ids(300).map((note) => run.tell.note(note))));
    expect(world.writes.length - before).toBeLessThanOrEqual(6);
    expect(await world.settle(run.result())).toEqual(ids(300));
  });

  test('concurrent asks share writes, and each gets its own reply', async () => {
    const world = new WalletWorld();
    const code = jobOf(async (run) => {
      for (;;) {
        const { payload, reply } = await run.until('price');
        reply(Number(payload) * 2);
      }
    });
    const run = (await world.boot(code)).get('1');
    await world.settle(run.start(''));
    const before = world.writes.length;
    const replies = await world.settle(Promise.all(ids(50).map((id) => run.ask.price(id))));
    expect(replies).toEqual(ids(50).map((id) => Number(id) * 2));
    expect(world.writes.length - before).toBeLessThanOrEqual(3);
  });

  test('no message, repeat, rejection or read is answered before the shared write is stored', async () => {
    const world = new WalletWorld();
    const run = (await world.boot(collect)).get('1');
    await world.settle(run.start('2'));
    await world.pass(100);
    const release = holdNextWrite(world);
    const calls = [
      run.tell.note('a', { key: 'a' }),
      run.tell.note('a', { key: 'a' }),
      run.tell.note('b'),
      run.ask.price('late'),
      run.history(),
      run.result(),
    ];
    let settledCount = 0;
    const all = Promise.allSettled(calls.map((call) => call.finally(() => (settledCount += 1))));
    await world.pass(1_000);
    expect(settledCount).toBe(0);
    release();
    expect((await world.settle(all)).slice(3)).toMatchObject([
      { reason: { code: 'WORKFLOW_ENDED' } },
      { value: { id: '1' } },
      { value: ['a', 'b'] },
    ]);
  });

  test('each message arrives once, whichever shared write is lost or unconfirmed', async () => {
    for (const isApplied of [false, true])
      for (const afterMs of [0, 1, 2, 3]) {
        const world = new WalletWorld();
        const run = (await world.boot(collect)).get('1');
        await world.settle(run.start('40'));
        const sent = ids(40).map((note) => world.sleep(Number(note) % 5).then(() => run.tell.note(note)));
        await world.pass(afterMs);
        world[isApplied ? 'losesReplies' : 'isStoreDown'] = true;
        await world.pass(500);
        world.losesReplies = world.isStoreDown = false;
        await world.settle(Promise.all(sent));
        expect(((await world.settle(run.result())) as string[]).toSorted()).toEqual(ids(40).toSorted());
      }
  });

  test('a reliable tell through a plain ref arrives once, although it is repeated after a crash', async () => {
    const world = new WalletWorld();
    await world.settle((await world.boot(collect)).get('1').start('3'));
    const send = (note: string) =>
      world.settle(
        reliable(world.cluster('a').entities(collect.protocol).get('1')).tell.note(note, { key: note }),
      );
    for (const note of ['a', 'b']) await send(note);
    world.kill('a');
    const run = (await world.boot(collect)).get('1');
    for (const note of ['a', 'b', 'c']) await send(note);
    expect(await world.settle(run.result())).toEqual(['a', 'b', 'c']);
  });

  test('large messages that the function consumes do not fill the inbox', async () => {
    const world = new WalletWorld();
    const run = (await world.boot(collect)).get('1');
    await world.settle(run.start('8'));
    const notes = ids(8).map((id) => id.padEnd(10));
    // The sender of a plain tell doesn't retry.
    const plain = world.cluster('a').entities(collect.protocol).get('1');
    for (const note of notes) plain.tell.note(note.padEnd(60_000));
    expect(await world.settle(run.result())).toEqual(notes);
  });

  test('replies that are too large for one event are stored and returned', async () => {
    const Report = protocol('job', { run: ask(), render: ask<void, string>() });
    const code = workflow(Report, async (run) => {
      for (;;) (await run.until('render')).reply('x'.repeat(60_000));
    });
    const world = new WalletWorld();
    const run = (await world.node('a', code)).get('1');
    await world.settle(run.start());
    await world.settle(Promise.all(ids(20).map((id) => run.ask.render(undefined, { key: id }))), 1_000);
    expect(world.loads).toEqual(['job/1']);
  });

  test('the outcomes of children share writes', async () => {
    const world = new WalletWorld();
    const code = jobOf(async (run, input) => {
      if (input === 'child') return run.sleep('pause', 1_000);
      return (await Promise.all(ids(40).map((id) => run.child(`c${id}`, collect.protocol, 'child')))).length;
    });
    const run = (await world.boot(code)).get('1');
    expect(await world.settle(run.run('parent'))).toBe(40);
    expect(world.writes.filter((key) => key === 'job/1').length).toBeLessThanOrEqual(15);
  });
});

describe.each([1, 2])('a wave of calls with %i stores', (stores) => {
  const payAll = (run: JobRun, count: number) => Promise.all(ids(count).map((id) => pay(run, 1, id)));
  const logsOf = async (world: WalletWorld, count: number): Promise<string[]> => {
    const logs = new Set<string>();
    for (const id of ids(count)) logs.add((await world.log(id)).join());
    return [...logs];
  };

  test('is sent in one write, and recorded in one if its replies wait together', async () => {
    const world = new WalletWorld(stores);
    const run = (await world.boot(jobOf((one) => payAll(one, 100)))).get('1');
    expect(await world.settle(run.run(''))).toEqual(ids(100).map(() => 99));
    expect(world.writes).toHaveLength(2);
  });

  test('takes effect once and is undone once, whichever write a crash precedes or follows', async () => {
    const code = jobOf(async (run) => [await payAll(run, 12), await pay(run, 500)]);
    for (let crashAt = 1; crashAt <= 10; crashAt += 1) {
      const world = new WalletWorld(stores);
      world.storeMs = 5;
      await world.settle((await world.boot(code)).get('1').start('', { afterMs: 100 }));
      let changes = 0;
      world.onChange = () => void ((changes += 1) === crashAt && world.kill('a'));
      await world.until(() => changes >= crashAt);
      const result = (await world.boot(code)).get('1').result();
      await expect(world.settle(result)).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      expect(await logsOf(world, 12)).toEqual(['-1,1']);
    }
  });
});

describe('a wave with more data than a run can store at once', () => {
  const count = 30;
  const echo = (run: JobRun, id: string, undone?: number[]) =>
    run
      .entities(Wallet)
      .get(id)
      .ask.echo(60_000, undone && { undo: (reply) => void undone.push(reply.length) });

  /** Starts a run, and returns it while its calls wait for a node that hosts their receivers. */
  async function sendWave(code: ReturnType<typeof jobOf>) {
    const world = new WalletWorld();
    const run = (await world.node('a', code)).get('1');
    await world.settle(run.start(''));
    await world.pass(100);
    expect(await world.queued(`wallet/${count - 1}`)).toBe(1);
    return { world, run };
  }

  test('returns every reply', async () => {
    const code = jobOf(
      async (run) => (await Promise.all(ids(count).map((id) => echo(run, id)))).join('').length,
    );
    const world = new WalletWorld();
    expect(await world.settle((await world.boot(code)).get('1').run(''), 1_000)).toBe(count * 60_000);
  });

  test('passes every reply to its undo if the run is cancelled meanwhile', async () => {
    const undone: number[] = [];
    const { world, run } = await sendWave(
      jobOf((one) => Promise.all(ids(count).map((id) => echo(one, id, undone)))),
    );
    await world.settle(run.cancel('test'));
    world.hostWallet();
    await expect(world.settle(run.result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(undone).toEqual(ids(count).map(() => 60_000));
  });

  test.each(['retried', 'cancelled'])(
    'waits in the queue while the run is stuck, until that is %s',
    async (how) => {
      const codeWith = (step: string) =>
        jobOf(async (run) => {
          await run.step(step, () => {});
          await Promise.all(ids(count).map((id) => echo(run, id)));
        });
      const { world } = await sendWave(codeWith('first'));
      world.kill('a');
      let run = (await world.boot(codeWith('renamed'))).get('1');
      await world.pass(600_000);
      expect(await world.settle(run.status())).toMatchObject({ state: 'stuck' });
      expect(await world.queued('job/1')).toBe(count - 5);
      if (how === 'cancelled') await world.settle(run.cancel('test'));
      else {
        world.kill('a');
        run = (await world.boot(codeWith('first'))).get('1');
        await world.settle(run.retry());
      }
      await world.pass(60_000);
      expect(await world.settle(run.status())).toMatchObject({
        state: how === 'retried' ? 'done' : 'cancelled',
      });
      expect(await world.queuedInAll()).toBe(0);
    },
  );

  test('sends large payloads in several writes, and none fails', async () => {
    const Sink = protocol('sink', { put: ask<string, number>() });
    const sink = durable(Sink, { state: () => ({}), on: { put: (_, text) => text.length } });
    const put = (run: JobRun, id: string) =>
      run
        .entities(Sink)
        .get(id)
        .ask.put('x'.repeat(90_000), { retry: { max: 0 } });
    const world = new WalletWorld();
    const runs = await world.start('a', (cluster) => {
      cluster.entities(sink, { store: world.store('a') });
      return world.host(
        'a',
        jobOf((run) => Promise.all(ids(count).map((id) => put(run, id)))),
      );
    });
    expect(await world.settle(runs.get('1').run(''))).toEqual(ids(count).map(() => 90_000));
  });
});

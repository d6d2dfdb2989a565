// Tests the calls that have no outcome when the workflow function returns or calls `run.again`.

import { silentLogger } from '@actor/core';
import { describe, expect, test } from 'vitest';
import type { RetryOptions } from '../src/index.ts';
import { jobOf, type JobRun, Wallet, WalletWorld } from './wallet-world.ts';
import { day, ids, World } from './world.ts';

const pay = (run: JobRun, cents: number, retry?: RetryOptions): Promise<number> =>
  run.entities(Wallet).get('ann').ask.pay(cents, { retry });

const racing = (cents: number, retry?: RetryOptions) =>
  jobOf(async (run, input) => {
    if (input === 'second round') return 'timed out';
    await Promise.race([pay(run, cents, retry), run.sleep('timeout', 100)]);
    return input === 'again' ? run.again('second round') : 'timed out';
  });

function createWorld() {
  const [world, warnings] = [new WalletWorld(), [] as string[]];
  const warn = (_: unknown, message = ''): void => void (message.includes('call') && warnings.push(message));
  world.logger = { ...silentLogger, warn, child: () => world.logger };
  return { world, warnings };
}

describe.each(['return', 'again'])('a call that has lost a race before %s', (how) => {
  test.each(['in flight', 'in its backoff'])('is %s, delays no result, and is retried', async (where) => {
    const { world, warnings } = createWorld();
    world.faults.isBroken = true;
    const runs = await world.node('a', racing(10), { keepMs: 0 });
    if (where !== 'in flight') world.hostWallet();
    expect(await world.settle(runs.get('1').run(how), 500)).toBe('timed out');
    if (where === 'in flight') world.hostWallet();
    await world.pass(12_000);
    world.faults.isBroken = false;
    await world.pass(30_000);
    expect([await world.log(), warnings]).toEqual([[-10], []]);
    expect(await world.settle(runs.get('1').status())).toMatchObject({ state: 'new' });
  });
});

test.each<[string, number, RetryOptions, string]>([
  ['is refused', 500, {}, 'ACTOR_REFUSED'],
  ['uses up its attempts', 10, { max: 1 }, 'ACTOR_REMOTE'],
  ['fails and has retry.when', 10, { max: Infinity, when: () => true }, 'ACTOR_REMOTE'],
  ['would be retried after a day', 10, { minMs: 2 * day }, 'ACTOR_REMOTE'],
])('a call that %s after the return is logged and listed', async (_, cents, retry, code) => {
  const { world, warnings } = createWorld();
  world.faults.isBroken = true;
  const one = (await world.node('a', racing(cents, retry))).get('1');
  await world.settle(one.run(''));
  world.hostWallet();
  await world.pass(15_000);
  const failedCalls = [{ name: 'wallet.pay ann', error: { code } }];
  expect(await world.settle(one.status())).toMatchObject({ state: 'done', failedCalls });
  expect(warnings).toEqual([expect.stringContaining('failedCalls')]);
});

test('a call that fails while the run sends its last calls is listed too', async () => {
  const { world } = createWorld();
  const code = jobOf((run) => ids(10).forEach((id) => void pay(run, id === '0' ? 500 : 1)));
  const one = (await world.boot(code)).get('1');
  await world.settle(one.run(''));
  await world.pass(1_000);
  expect([(await world.settle(one.status())).failedCalls?.length, (await world.log()).length]).toEqual([
    1, 9,
  ]);
});

test('a call that fails before the return is listed if the function never awaits it', async () => {
  const { world, warnings } = createWorld();
  const code = jobOf(async (run) => {
    const [, awaitedLater] = [pay(run, 500), pay(run, 501)];
    await pay(run, 502).catch(() => {});
    await run.until('note');
    try {
      await awaitedLater;
    } catch {}
  });
  await world.settle((await world.boot(code)).get('1').start(''));
  await world.pass(1_000);
  world.kill('a');
  const one = (await world.boot(code)).get('1');
  await world.settle(one.tell.note('').then(() => one.result()));
  expect((await world.settle(one.status())).failedCalls).toMatchObject([
    { error: { code: 'ACTOR_REFUSED' } },
  ]);
  expect(warnings).toEqual([expect.stringContaining('failedCalls')]);
});

test('the call takes effect once, whichever write a crash precedes or follows, and whatever the code', async () => {
  for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt += 1) {
    const { world } = createWorld();
    world.faults.isBroken = true;
    await world.settle((await world.boot(racing(10))).get('1').run(''));
    world.faults.isBroken = false;
    let changes = 0;
    world.watchedTypes.push('wallet');
    world.onChange = () => void ((changes += 1) === crashAt && world.kill('a'));
    await world.pass(3_000);
    hasCrashed = changes >= crashAt;
    world.onChange = undefined;
    if (hasCrashed) await world.boot(jobOf(() => {}));
    else expect(crashAt).toBeGreaterThan(5);
    await world.pass(10_000);
    expect([crashAt, await world.log(), await world.queuedInAll()]).toEqual([crashAt, [-10], 0]);
  }
});

test.each([
  ['has expired', 'no reply a day after'],
  ['is deleted', 'removing a run'],
])('the failure of a call whose run %s is still logged', async (what, warning) => {
  const { world, warnings } = createWorld();
  const one = (await world.node('a', racing(500), { keepMs: 0 })).get('1');
  await world.settle(one.run(''));
  await (what === 'is deleted' ? world.settle(one.delete()) : world.jump(day));
  await world.pass(60_000);
  expect(await world.settle(one.status())).toMatchObject({ state: 'new' });
  world.hostWallet();
  await world.pass(15_000);
  expect(warnings).toEqual([warning, 'had stopped waiting'].map((text) => expect.stringContaining(text)));
});

test.each([
  ['has expired', { keepMs: 0 }, {}],
  ['is replaced', {}, { replace: true }],
])('an id whose run %s starts again, and its unfinished calls are retried', async (_, options, start) => {
  const { world, warnings } = createWorld();
  world.faults.isBroken = true;
  const one = (await world.node('a', racing(10), options)).get('1');
  world.hostWallet();
  for (const input of ['', '', 'another']) {
    expect(await world.settle(one.start(input, start))).toMatchObject({ started: true });
    await world.pass(200);
  }
  // The calls outlast the tombstones and the node.
  await world.settle(one.status());
  world.kill('a');
  await world.jump(day / 2);
  world.faults.isBroken = false;
  await world.boot(racing(10));
  await world.pass(30_000);
  expect([await world.log(), warnings]).toEqual([[-10, -10, -10], []]);
});

test('calls whose payloads exceed the limit are reported instead of retried', async () => {
  const { world } = createWorld();
  world.faults.isBroken = true;
  const code = jobOf((run) => {
    const calls = ids(3).map(() => pay(run, '1'.padEnd(40_000) as unknown as number));
    return Promise.race([...calls, run.sleep('timeout', 300)]);
  });
  const one = (await world.boot(code)).get('1');
  await world.settle(one.run(''));
  world.faults.isBroken = false;
  await world.pass(5_000);
  expect([(await world.settle(one.status())).failedCalls?.length, (await world.log()).length]).toEqual([
    1, 2,
  ]);
});

describe("the retry of a call that can't be sent", () => {
  /** Ends a run that has such a call, because the store has no queue. */
  async function endRun(options: { keepMs?: number }) {
    const world = new World();
    const one = (await world.node('a', racing(10, { max: 3, minMs: 5_000 }), options)).get('1');
    expect(await world.settle(one.run(''))).toBe('timed out');
    return { world, one };
  }

  test("doesn't make an id whose run has expired look running", async () => {
    const { world, one } = await endRun({ keepMs: 0 });
    await world.pass(60_000);
    expect(await world.settle(one.status())).toMatchObject({ state: 'new' });
    expect(await world.settle(one.run('second round'))).toBe('timed out');
  });

  test("doesn't start the id's next run before its delay", async () => {
    const { world, one } = await endRun({});
    await world.settle(one.start('second round', { replace: true, afterMs: day }));
    await world.pass(60_000);
    expect(await world.settle(one.status())).toMatchObject({ state: 'sleeping' });
  });
});

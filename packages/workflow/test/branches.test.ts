// Tests the branches that are unfinished when the workflow function returns or calls `run.again`.

import { describe, expect, test, vi } from 'vitest';
import { jobOf, type JobRun, Wallet, WalletWorld } from './wallet-world.ts';
import { day, Job, never } from './world.ts';

type Branch = (run: JobRun) => Promise<unknown>;

const pay = (run: JobRun, id: string, cents = 1): Promise<number> =>
  run.entities(Wallet).get(id).ask.pay(cents);

const endingAfter = (body: Branch) =>
  jobOf(async (run, input) => {
    if (input === 'child') return run.sleep('work', 3_000);
    if (input === 'second round') return;
    await body(run);
    if (input === 'again') await run.again('second round');
  });

describe.each(['return', 'again'])('before a %s takes effect', (how) => {
  test.each<[string, Branch]>([
    ['a call', (run) => pay(run, 'bob')],
    ['a step', (run) => pay(run, 'bob').then(() => run.step('receipt', () => {}))],
    ['a sleep', (run) => run.sleep('cool off', 3_000)],
    ['a child', (run) => run.child('part', Job, 'child')],
  ])('a branch of a rejected Promise.all continues after %s, also through a crash', async (_, first) => {
    const world = new WalletWorld();
    const code = endingAfter((run) => {
      const branch = async () => (await first(run), pay(run, 'shop'));
      return Promise.all([pay(run, 'ann', 500), branch()]).catch(() => {});
    });
    await world.settle((await world.boot(code)).get('1').start(how));
    await world.pass(1_000);
    world.kill('a');
    await world.settle((await world.boot(code)).get('1').result());
    expect(await world.log('shop')).toEqual([-1]);
  });

  test('a branch continues after a sleep, although the timeout of an earlier race has not ended', async () => {
    const world = new WalletWorld();
    const code = endingAfter(async (run) => {
      await Promise.race([pay(run, 'bob'), (async () => await run.sleep('timeout', day))()]);
      const branch = async () => (await run.sleep('cool off', 3_000), pay(run, 'shop'));
      await Promise.all([pay(run, 'ann', 500), branch()]).catch(() => {});
    });
    await world.settle((await world.boot(code)).get('1').start(how));
    await world.pass(1_000);
    world.kill('a');
    await world.settle((await world.boot(code)).get('1').result());
    expect(await world.log('shop')).toEqual([-1]);
  });

  test('the node reports the branches that wait for a message or for something outside run', async () => {
    const [world, info, warn] = [new WalletWorld(), vi.fn(), vi.fn()];
    world.logger = { ...world.logger, info, warn, child: () => world.logger };
    const code = endingAfter(async (run) => {
      const branches = [run.until('note'), world.sleep(2_000)].map((first) =>
        first.then(() => pay(run, 'shop')),
      );
      await Promise.all([pay(run, 'ann', 500), ...branches]).catch(() => {});
    });
    await world.settle((await world.boot(code)).get('1').run(how));
    await world.pass(3_000);
    const fieldsOf = (log: typeof info) => log.mock.calls.map(([fields]) => fields as unknown);
    expect(fieldsOf(info)).toContainEqual(
      expect.objectContaining({ waits: [expect.stringContaining('note')] }),
    );
    const err = expect.objectContaining({ code: 'WORKFLOW_ENDED', message: expect.stringContaining('shop') });
    expect(fieldsOf(warn)).toContainEqual(expect.objectContaining({ err }));
  });

  test('a branch that has lost a race finishes its calls', async () => {
    const world = new WalletWorld();
    const code = endingAfter((run) =>
      Promise.race([pay(run, 'ann').then(() => pay(run, 'shop')), run.sleep('timeout', 100)]),
    );
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(how));
    await world.pass(1_000);
    expect(await world.settle(one.status())).toMatchObject({ state: 'waiting', step: 'wallet.pay ann' });
    world.hostWallet();
    await world.settle(one.result());
    expect(await world.log('shop')).toEqual([-1]);
  });

  test('a branch whose step keeps failing makes the run stuck, and continues after a retry', async () => {
    const world = new WalletWorld();
    let isBroken = true;
    const code = endingAfter(async (run) => {
      const work = () => (isBroken ? Promise.reject(new Error('broken')) : undefined);
      void run.step('receipt', work, { retry: { max: 0 } }).then(() => pay(run, 'shop'));
    });
    const one = (await world.boot(code)).get('1');
    await expect(world.settle(one.run(how))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    isBroken = false;
    await world.settle(one.retry().then(() => one.result()));
    expect(await world.log('shop')).toEqual([-1]);
  });
});

test.each<[string, Branch]>([
  ['a step that has lost a race', (run) => Promise.race([run.step('hang', never), run.sleep('timeout', 10)])],
  [
    'a sleep that has lost a race',
    (run) => Promise.race([pay(run, 'ann'), run.sleep('timeout', day).then(String)]),
  ],
  [
    'a sleep in a function that has lost a race',
    (run) => Promise.race([pay(run, 'ann'), (async () => await run.sleep('timeout', day))()]),
  ],
  [
    'a polling loop that has lost a race',
    async (run) => {
      const poll = async () => {
        for (;;) await run.step('poll', () => {}).then(() => run.sleep('pause', 30));
      };
      await Promise.race([poll(), run.sleep('work', 100)]);
      await run.sleep('rest', 100);
    },
  ],
  ['a child that nothing awaits', async (run) => void run.child('part', Job, 'child').catch(() => {})],
  ['a listener for a message', async (run) => void run.until('note').then(String)],
])('%s does not delay the result', async (_, body) => {
  const world = new WalletWorld();
  const one = (await world.boot(endingAfter(body))).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  expect(await world.settle(one.status())).toMatchObject({ state: 'done' });
});

test('a branch that exceeds the limit of steps after the return makes the run stuck', async () => {
  const world = new WalletWorld();
  const code = jobOf((run) => {
    void (async () => {
      for (;;) await run.step('poll', () => {});
    })();
  });
  const one = (await world.node('a', code, { historyMaxSteps: 10 })).get('1');
  await expect(world.settle(one.run(''))).rejects.toMatchObject({ cause: { code: 'WORKFLOW_TOO_LARGE' } });
});

describe('a message for a wait in a function that has lost a race', () => {
  const approval = async (run: JobRun): Promise<string> => (await run.until('note')).payload;
  const waiting = (rival: Branch) =>
    jobOf(async (run) => {
      await Promise.race([rival(run), run.sleep('timeout', 100)]);
      await run.sleep('pause', 5_000);
      return (await run.until('note')).payload;
    });

  test.each<[string, Branch]>([
    ['an async function', approval],
    [
      'a function with a step after it',
      async (run) => [await approval(run), await run.step('log', () => {})],
    ],
    ['a Promise.all', (run) => Promise.all([run.until('note'), run.until('price')])],
    ['an inner race', async (run) => await Promise.race([run.until('note'), run.until('price')])],
  ])('as in %s, makes the run stuck, and corrected code receives it', async (_, rival) => {
    const world = new WalletWorld();
    const one = (await world.node('a', waiting(rival))).get('1');
    await world.settle(one.start(''));
    await world.pass(1_000);
    await world.settle(one.tell.note('yes'));
    await expect(world.settle(one.result())).rejects.toMatchObject({ cause: { code: 'WORKFLOW_UNSAFE' } });
    expect(await world.stored('1')).toMatch(/The race is here.*branches\.test\.ts/s);
    // The corrected code keeps the recorded wait for a price, if there is one.
    const { entries } = await world.settle(one.history());
    const names = entries.flatMap(({ kind, name }) => (kind === 'until' ? [name as 'note' | 'price'] : []));
    const corrected = jobOf(async (run) => {
      await Promise.race([...names.map((name) => run.until(name)), run.sleep('timeout', 100)]);
      await run.sleep('pause', 5_000);
      return (await run.until('note')).payload;
    });
    const after = (await world.deploy(corrected)).get('1');
    expect(await world.settle(after.retry().then(() => after.result()))).toBe('yes');
  });

  test('makes the run stuck if the function begins that wait after it has lost', async () => {
    const world = new WalletWorld();
    const code = waiting(async (run) => (await run.sleep('delay', 500), approval(run)));
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(''));
    await world.pass(1_000);
    await world.settle(one.tell.note('yes'));
    await world.pass(1_000);
    expect(await world.settle(one.status())).toMatchObject({
      state: 'stuck',
      error: { code: 'WORKFLOW_UNSAFE' },
    });
  });

  test.each<[string, (run: JobRun, lost: Promise<string>) => Promise<string>]>([
    ['a new wait', approval],
    ['that function, once it is awaited again', (_, lost) => lost.finally(() => {})],
  ])('waits for the running step, and then goes to %s', async (_, next) => {
    const world = new WalletWorld();
    const code = jobOf(async (run) => {
      const lost = approval(run);
      await Promise.race([lost, run.sleep('timeout', 100)]);
      lost.catch(() => {});
      await run.step('remind', () => world.sleep(2_000));
      return next(run, lost);
    });
    const one = (await world.node('a', code)).get('1');
    await world.settle(one.start(''));
    await world.pass(1_000);
    expect(await world.settle(one.tell.note('yes').then(() => one.result()))).toBe('yes');
  });
});

test('a wait that races a function gets its message, although a race inside that function has a loser', async () => {
  const world = new WalletWorld();
  const code = jobOf(async (run) => {
    const timeout = async () => await run.sleep('timeout', day);
    const work = async () => (
      await Promise.race([run.step('quick', () => {}), timeout()]),
      run.sleep('rest', day)
    );
    return (await Promise.race([work(), run.until('note')]))?.payload;
  });
  const one = (await world.node('a', code)).get('1');
  await world.settle(one.start(''));
  await world.pass(1_000);
  expect(await world.settle(one.tell.note('stop').then(() => one.result()))).toBe('stop');
});

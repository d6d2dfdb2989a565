// Tests the calls that a run makes to entities with `run.entities`.

import { actor, ask, durable, isRefusal, protocol, refuse } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { fits } from '../src/index.ts';
import { testWorkflow } from '../src/testkit/index.ts';
import { createWallet, jobOf, type JobRun, pay, Wallet, WalletWorld } from './wallet-world.ts';
import { day, ids, Job, World } from './world.ts';

const payOnce = jobOf((run) => pay(run, 10));
/** Pays twice, and is then refused. */
const overdraw = jobOf(async (run) => [await pay(run, 10), await pay(run, 20), await pay(run, 500)]);

describe.each([1, 2])('with %i stores', (stores) => {
  test('each call and each undo takes effect once, whichever write a crash precedes or follows', async () => {
    for (let crashAt = 1, hasCrashed = true; hasCrashed; crashAt += 1) {
      const world = new WalletWorld(stores);
      let runs = await world.boot(overdraw);
      await world.settle(runs.get('1').start('', { afterMs: 100 }));
      let changes = 0;
      world.watchedTypes.push('wallet');
      world.onChange = () => void ((changes += 1) === crashAt && world.kill('a'));
      await world.pass(2_000);
      hasCrashed = changes >= crashAt;
      if (hasCrashed) runs = await world.boot(overdraw);
      else expect(crashAt).toBeGreaterThan(25);
      world.onChange = undefined;
      await expect(world.settle(runs.get('1').result())).rejects.toMatchObject({
        code: 'WORKFLOW_CANCELLED',
      });
      await world.pass(3_000);
      expect([crashAt, await world.log(), await world.queuedInAll()]).toEqual([
        crashAt,
        [-10, -20, 20, 10],
        0,
      ]);
    }
  });

  test('a cancellation at any moment undoes exactly the calls that have succeeded', async () => {
    const world = new WalletWorld(stores);
    const runs = await world.boot(
      jobOf(async (run) => {
        await pay(run, 10, run.id);
        await Promise.all([pay(run, 20, run.id), pay(run, 500, run.id).catch(() => {})]);
        await run.until('note');
      }),
    );
    const logs = new Set<string>();
    for (const id of ids(20)) {
      await world.settle(runs.get(id).start('', { afterMs: 10 }));
      await world.pass(Number(id) * 3);
      await world.settle(runs.get(id).cancel('test'));
      await expect(world.settle(runs.get(id).result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
      logs.add((await world.log(id)).join());
    }
    expect([...logs]).toEqual(['', '-10,10', '-10,-20,20,10']);
  });

  test('a write that the store rejects loses no call', async () => {
    for (let failAt = 1; failAt <= 12; failAt += 1) {
      const world = new WalletWorld(stores);
      const code = jobOf(async (run) => {
        void run.step('slow', () => world.sleep(5_000));
        await run.step('first', () => {});
        return [await pay(run, 10), await pay(run, 20)];
      });
      const runs = await world.boot(code);
      await world.settle(runs.get('1').start('', { afterMs: 10 }));
      await world.pass(failAt * 3);
      world.isStoreDown = true;
      await world.pass(3_000);
      world.isStoreDown = false;
      expect(await world.settle(runs.get('1').result())).toEqual([90, 70]);
      expect(await world.log()).toEqual([-10, -20]);
    }
  });

  test('a reply that is too large fails the call, and its handler stores nothing', async () => {
    const world = new WalletWorld(stores);
    const runs = await world.boot(
      jobOf(async (run, length) => {
        const reply = await run
          .entities(Wallet)
          .get('ann')
          .ask.echo(Number(length), { retry: { max: 0 } });
        return reply.length;
      }),
    );
    expect(await world.settle(runs.get('1').run('60000'))).toBe(60_000);
    await expect(world.settle(runs.get('2').run('70000'))).rejects.toThrow(/reply exceeds 64000 bytes/);
    expect(await world.log()).toEqual([60_000]);
  });

  test('calls take effect once while runs and entities move between nodes', async () => {
    const world = new WalletWorld(stores, true);
    const code = jobOf(async (run) => {
      for (const _ of ids(8)) {
        await pay(run, 1, run.id);
        await run.sleep('pause', 700);
      }
    });
    const runs = await world.boot(code);
    for (const id of ids(6)) await world.settle(runs.get(id).start(''));
    const later = await world.boot(code, 'b');
    await world.stop('a');
    for (const id of ids(6)) {
      await world.settle(later.get(id).result());
      expect(await world.log(id)).toHaveLength(8);
    }
  });
});

test('a call and its undo reach the entity with an empty id', async () => {
  const world = new WalletWorld();
  const runs = await world.boot(jobOf(async (run) => [await pay(run, 10, ''), await pay(run, 500, '')]));
  await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(await world.log('')).toEqual([-10, 10]);
});

test('a call costs the run one write and the entity one', async () => {
  const world = new WalletWorld();
  const runs = await world.boot(
    jobOf(async (run) => {
      for (const _ of ids(10)) await pay(run, 1);
    }),
  );
  await world.settle(runs.get('1').run(''));
  world.watchedTypes.push('wallet');
  world.writes.length = 0;
  await world.settle(runs.get('2').run(''));
  const countOf = (key: string): number => world.writes.filter((one) => one === key).length;
  expect([countOf('job/2'), countOf('wallet/ann')]).toEqual([11, 10]);
});

test('a call waits for a type that no node hosts, and a cancellation waits for its outcome', async () => {
  const world = new WalletWorld();
  const runs = await world.node('a', payOnce);
  await world.settle(runs.get('1').start(''));
  await world.jump(400 * day);
  const waiting = { state: 'waiting', step: 'wallet.pay ann' };
  expect(await world.settle(runs.get('1').status())).toMatchObject(waiting);
  await world.settle(runs.get('1').cancel('test'));
  await world.jump(400 * day);
  expect(await world.settle(runs.get('1').status())).toMatchObject({ ...waiting, cancelled: 'test' });
  world.kill('a');
  const later = await world.boot(payOnce);
  await expect(world.settle(later.get('1').result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(await world.log()).toEqual([-10, 10]);
});

test('a reply that waits longer than any key is retained still ends its call', async () => {
  const world = new WalletWorld();
  const runs = await world.node('a', payOnce);
  await world.settle(runs.get('1').start(''));
  world.kill('a');
  await world.start('a', (cluster) => (cluster.omitTypes(['job']), world.hostWallet()));
  await world.pass(5_000);
  expect(await world.log()).toEqual([-10]);
  await world.jump(400 * day);
  world.kill('a');
  expect(await world.settle((await world.boot(payOnce)).get('1').result())).toBe(90);
  expect(await world.log()).toEqual([-10]);
});

test.each<[string, (run: JobRun, input: string) => unknown]>([
  ['returns', (run) => Promise.race([pay(run, 10), run.sleep('timeout', 100)])],
  [
    'starts a new round',
    async (run, input) => {
      if (input !== '') return run.sleep('second round', 30_000);
      await Promise.race([pay(run, 10), run.sleep('timeout', 100)]);
      return run.again('again');
    },
  ],
  ['is cancelled without undo', (run) => pay(run, 10)],
])(
  'a call in flight still takes effect once if the run %s, and its reply leaves the queue',
  async (how, body) => {
    const world = new WalletWorld();
    const runs = await world.node('a', jobOf(body));
    await world.settle(runs.get('1').start(''));
    await world.pass(1_000);
    if (how.includes('undo')) await world.settle(runs.get('1').cancel('test', { undo: false }));
    world.hostWallet();
    await world.pass(40_000);
    expect([await world.log(), await world.queuedInAll()]).toEqual([[-10], 0]);
    expect((await world.settle(runs.get('1').status())).state).toBe(
      how.includes('undo') ? 'cancelled' : 'done',
    );
  },
);

test('a handler that keeps throwing makes the run stuck, and retry() sends the call again', async () => {
  const world = new WalletWorld();
  world.faults.isBroken = true;
  const runs = await world.boot(jobOf((run) => pay(run, 10).catch(() => 'caught')));
  await world.settle(runs.get('1').start(''));
  await world.pass(1_500);
  expect(await world.settle(runs.get('1').status())).toMatchObject({ state: 'sleeping' });
  await world.pass(60_000);
  expect(await world.settle(runs.get('1').status())).toMatchObject({
    state: 'stuck',
    step: 'wallet.pay ann',
    error: { code: 'ACTOR_REMOTE', message: expect.stringContaining('broken') },
  });
  world.faults.isBroken = false;
  await world.settle(runs.get('1').retry());
  expect([await world.settle(runs.get('1').result()), await world.log()]).toEqual([90, [-10]]);
});

test('cancelling a run whose call has failed undoes nothing', async () => {
  const world = new WalletWorld();
  world.faults.isBroken = true;
  const runs = await world.boot(payOnce);
  await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  world.faults.isBroken = false;
  await world.settle(runs.get('1').cancel('test'));
  await expect(world.settle(runs.get('1').result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  expect(await world.log()).toEqual([]);
});

test('a stuck run keeps a reply, and retry() does not send that call again', async () => {
  const world = new WalletWorld();
  let isDown = true;
  const fail = (): void => {
    if (isDown) throw new Error('down');
  };
  const runs = await world.node(
    'a',
    jobOf((run) => Promise.all([pay(run, 10), run.step('other', fail, { retry: { max: 0 } })])),
  );
  await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
  world.hostWallet();
  await world.pass(5_000);
  isDown = false;
  await world.settle(runs.get('1').retry());
  expect([await world.settle(runs.get('1').result()), await world.log()]).toEqual([[90, undefined], [-10]]);
});

test.each(['isBroken', 'isClosed'] as const)(
  'retry() of an undo repeats only the call that had no effect (%s)',
  async (fault) => {
    const world = new WalletWorld();
    const runs = await world.boot(
      jobOf(async (run) => {
        await run.step('ordinary', () => {}, {
          async undo(_, { entities }) {
            const { ask: wallet } = entities(Wallet).get('ann');
            await Promise.all([wallet.echo(1), wallet.echo(2)]);
            await wallet.refund(3);
          },
        });
        throw run.cancel('test');
      }),
    );
    world.faults[fault] = true;
    await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code: 'WORKFLOW_STUCK' });
    world.faults[fault] = false;
    await world.settle(runs.get('1').retry());
    await expect(world.settle(runs.get('1').result())).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(await world.log()).toEqual([1, 2, 3]);
  },
);

test('a receiver that is not durable() gets no message, and the run is told why', async () => {
  const world = new WalletWorld();
  let calls = 0;
  const Plain = protocol('plain', { pay: ask<number, number>() });
  const runs = await world.node(
    'a',
    jobOf((run) =>
      run
        .entities(Plain)
        .get('ann')
        .ask.pay(1, { retry: { max: 0 } }),
    ),
  );
  const plain = actor(Plain, { on: { pay: () => (calls += 1) } });
  world.cluster('a').entities(plain);
  await expect(world.settle(runs.get('1').run(''))).rejects.toThrow(/its entity type has no store/);
  expect(calls).toBe(0);
});

test('a run that is called like an entity does not start, and the caller is told why', async () => {
  const world = new WalletWorld();
  const runs = await world.boot(
    jobOf((run) =>
      run
        .entities(Job)
        .get('2')
        .ask.run('', { retry: { max: 0 } }),
    ),
  );
  await expect(world.settle(runs.get('1').run(''))).rejects.toThrow(/Define its type with durable\(\)/);
  expect(await world.settle(runs.get('2').status())).toMatchObject({ state: 'new' });
});

test('a run whose store has no queue is stuck with the reason', async () => {
  const world = new World();
  const runs = await world.node('a', payOnce);
  await expect(world.settle(runs.get('1').run(''))).rejects.toThrow(/needs a store with "queue"/);
});

test('jobs of startAll call entities once, before or after a step', async () => {
  const world = new WalletWorld();
  const runs = await world.boot(
    jobOf(async (run, input) => {
      if (Number(input) % 2 === 0) await run.step('first', () => {});
      return pay(run, 1);
    }),
  );
  for (const id of await world.settle(runs.startAll(ids(10)))) await world.settle(runs.get(id).result());
  expect(await world.log()).toHaveLength(10);
});

test('many parallel calls all take effect, also with long ids', async () => {
  const world = new WalletWorld();
  const wallets = ids(30, 'w'.repeat(300));
  const runs = await world.boot(jobOf((run) => Promise.all(wallets.map((id) => pay(run, 1, id)))));
  expect(await world.settle(runs.get('1').run(''))).toEqual(wallets.map(() => 99));
});

test('large replies move to history pages, and survive a restart', async () => {
  const world = new WalletWorld();
  const code = jobOf(async (run) => {
    const replies = await Promise.all(ids(30).map((id) => run.entities(Wallet).get(id).ask.echo(60_000)));
    await run.until('note');
    return replies.join('').length;
  });
  await world.settle((await world.boot(code)).get('1').start(''));
  await world.pass(5_000);
  world.kill('a');
  const run = (await world.boot(code)).get('1');
  await world.settle(run.tell.note(''));
  expect([await world.settle(run.result()), await world.log('29')]).toEqual([1_800_000, [60_000]]);
});

test.each([
  [1, 'WORKFLOW_CANCELLED', 20],
  [60_000, 'WORKFLOW_STUCK', 6],
])('an undo with 20 parallel calls whose replies have %i bytes ends with %s', async (bytes, code, calls) => {
  const world = new WalletWorld();
  const runs = await world.boot(
    jobOf(async (run) => {
      await run.step('ordinary', () => {}, {
        undo: (_, { entities }) =>
          Promise.all(ids(20).map(() => entities(Wallet).get('ann').ask.echo(bytes))),
      });
      throw run.cancel('test');
    }),
  );
  await expect(world.settle(runs.get('1').run(''))).rejects.toMatchObject({ code });
  expect(await world.log()).toHaveLength(calls);
});

test('fits() notices that a call in flight has been removed or goes to another entity', async () => {
  const world = new WalletWorld();
  const runs = await world.node('a', payOnce);
  await world.settle(runs.get('1').start(''));
  const history = await world.settle(runs.get('1').history());
  const codes = [payOnce, jobOf(() => {}), jobOf((run) => pay(run, 10, 'bob'))];
  const results = await Promise.all(codes.map((code) => fits(code, history, { lateMs: 1 })));
  expect(results.map(({ ok }) => ok)).toEqual([true, false, false]);
});

test.each(['return', 'again'])(
  'the calls of all branches are sent before %s takes effect, also after a crash',
  async (how) => {
    const world = new WalletWorld();
    const code = jobOf(async (run, input) => {
      if (input === '') return undefined;
      const calls = ids(20).map((id) => pay(run, id === '0' ? 500 : 1).then(() => pay(run, 2)));
      await Promise.race([Promise.all(calls), run.sleep('deadline', 100)]);
      return input === 'again' ? run.again('') : undefined;
    });
    const first = (await world.node('a', code)).get('1');
    await world.settle(first.start(how));
    await world.pass(1_000);
    expect(await world.settle(first.status())).toMatchObject({ state: 'waiting' });
    world.kill('a');
    await world.settle((await world.boot(code)).get('1').result());
    await world.pass(1_000);
    expect(await world.log()).toEqual([-1, -2].flatMap((cents) => ids(19).map(() => cents)));
  },
);

test.each(['call', 'step'])('the refusal of a %s reaches the run with all its details', async (kind) => {
  const details = { cents: 900n, free: new Set(ids(2_000)) };
  const Show = protocol('show', { hold: ask<void, void, { taken: typeof details }>() });
  const hold = (): void => {
    throw refuse(Show, 'taken', details);
  };
  const code = jobOf((run) =>
    (kind === 'call' ? run.entities(Show).get('gala').ask.hold() : run.step('hold', hold)).catch(
      (error: unknown) => isRefusal(error, Show, 'taken') && error.details,
    ),
  );
  await testWorkflow(code, async (runs) => expect(await runs.get('1').run('')).toEqual(details), {
    entities: [durable(Show, { on: { hold } })],
  });
});

test('testWorkflow hosts entities, and the function can narrow a refusal', async () => {
  const code = jobOf(async (run) => {
    await pay(run, 30);
    try {
      return await pay(run, 80);
    } catch (error) {
      if (isRefusal(error, Wallet, 'tooLow')) throw run.cancel(`only ${error.details.balance} left`);
      throw error;
    }
  });
  const { crashes } = await testWorkflow(
    code,
    async (runs, { entities }) => {
      await expect(runs.get('1').run('')).rejects.toThrow(/only 70 left/);
      expect(await entities(Wallet).get('ann').ask.log()).toEqual([-30, 30]);
    },
    { entities: [createWallet()], crashes: true },
  );
  expect(crashes).toBeGreaterThan(4);
});

// A call doesn't rewrite the index row of its run, but the row names a call that takes long.

import { expect, test, vi } from 'vitest';
import { jobOf, pay, WalletWorld } from './wallet-world.ts';

const threeCalls = jobOf(async (run) => {
  for (const id of ['ann', 'bob', 'cy']) await pay(run, 1, id);
});

test('a run with three calls writes its row only when it starts and when it ends', async () => {
  const world = new WalletWorld();
  const states: unknown[] = [];
  const runs = await world.start('a', () => {
    const create = world.store('a');
    const store = () => {
      const inner = create();
      const save = inner.save.bind(inner);
      vi.spyOn(inner, 'save').mockImplementation((key, value, fence, options) => {
        if (key === 'job/1' && typeof options?.row === 'object') states.push(options.row.fields['state']);
        return save(key, value, fence, options);
      });
      return inner;
    };
    world.hostWallet();
    return world.host('a', threeCalls, { store });
  });
  await world.settle(runs.get('1').run(''));
  await world.pass(20_000);
  expect(states).toEqual(['waiting', 'done']);
});

test.each([{ crashes: false }, { crashes: true }])(
  'find names the call to an entity that is down, and the run then rests (crashes: $crashes)',
  async ({ crashes }) => {
    const world = new WalletWorld();
    let runs = await world.node('a', threeCalls);
    const { sinceMs, step } = await world.settle(runs.get('1').start(''));
    expect(step).toBe('wallet.pay ann');
    const waiting = async () => (await world.settle(runs.find({ where: { state: 'waiting' } }))).items;
    expect(await waiting()).toMatchObject([{ id: '1' }]);
    if (crashes) runs = await world.deploy(threeCalls);

    await world.pass(crashes ? 15_000 : 6_000);
    expect(await waiting()).toMatchObject([{ id: '1', step: 'wallet.pay ann', since: new Date(sinceMs) }]);
    await world.pass(60_000);
    expect(world.writes).toEqual(['job/1', 'job/1']);
  },
);

test('find keeps naming a long call while another branch of the run continues', async () => {
  const world = new WalletWorld();
  const runs = await world.node(
    'a',
    jobOf(async (run) => {
      const paid = pay(run, 1).then(() => true);
      while ((await Promise.race([paid, run.sleep('tick', 700)])) !== true) await run.step('poll', () => {});
    }),
  );
  await world.settle(runs.get('1').start(''));
  await world.pass(6_000);
  for (let checks = 0; checks < 3; checks += 1) {
    await world.pass(1_000);
    expect((await world.settle(runs.find())).items).toMatchObject([{ step: 'wallet.pay ann' }]);
  }
});

test('find names a wait for a message at once, also beside a call', async () => {
  const world = new WalletWorld();
  const runs = await world.node(
    'a',
    jobOf((run) => Promise.all([run.until('note'), pay(run, 1)])),
  );
  await world.settle(runs.get('1').start(''));
  expect((await world.settle(runs.find())).items).toMatchObject([{ state: 'waiting', step: 'note' }]);
});

// A store proves which copy of the data it is: a copy is refused, and a failover makes the nodes load again.

import { live } from '@actor/core';
import { describe, expect, test } from 'vitest';

import { SimulatedStoreServer } from './simulated-store-server.ts';
import { startWallets } from './store-copy-world.ts';

const lostWrites = 'a store may have lost writes; loading its entities again';
const copyRefusal = 'but this node has a copy of it: the database "staging"';
const ofStores = (warnings: readonly string[]) => warnings.filter((text) => /copy|lost writes/.test(text));

describe('a copy', () => {
  test.each(['standby', 'files'] as const)('(%s) is refused until the address is corrected', async (kind) => {
    const { simulation, address, start, add, unready, reasonsOf, warnings } = await startWallets();
    const staging = address.server.copy('staging', kind);
    await add('a', 50);
    await start({ c: { server: () => staging } });
    await simulation.advance(30_000);
    expect(unready()).toEqual(['c']);
    expect(reasonsOf('c')).toContain(copyRefusal);
    expect(warnings.filter((text) => text.includes(copyRefusal))).toHaveLength(1);
    expect(await add('c', 1)).toEqual([151]);
    expect(staging.counts.write).toBe(0);
    await start({ c: {} });
    await simulation.advance(3_000);
    expect(unready()).toEqual([]);
  });

  test('that was refused does not take over when the other nodes stop', async () => {
    const { simulation, address, start, stop, balances, unready } = await startWallets();
    const staging = address.server.copy('staging');
    await start({ c: { server: () => staging } });
    await simulation.advance(3_000);
    await stop('a', 'b');
    await simulation.advance(30_000);
    address.server.restart();
    await start({ a: {} });
    await simulation.advance(5_000);
    expect([unready(), await balances('c'), staging.counts.write]).toEqual([['c'], [100], 0]);
  });

  test('is not accepted because the original is down', async () => {
    const { simulation, address, start, unready, reasonsOf } = await startWallets();
    const staging = address.server.copy('staging');
    address.server.status = 'down';
    await start({ d: { server: () => staging } });
    await simulation.advance(30_000);
    expect(reasonsOf('d')).toContain('may have a copy of it');
    address.server.restart();
    await simulation.advance(5_000);
    expect(reasonsOf('d')).toContain(copyRefusal);
    expect([unready(), staging.counts.write]).toEqual([['d'], 0]);
  });

  test.each(['hung', 'down'] as const)(
    'is not confirmed by another node that has it too, while the original is %s',
    async (status) => {
      const { simulation, address, start, crash, add, unready } = await startWallets();
      const staging = address.server.copy('staging');
      await add('a', 50);
      for (const name of ['b', 'c']) crash(name);
      address.server.status = status;
      await start({ b: { server: () => staging }, c: { server: () => staging } });
      await simulation.advance(4_000);
      address.server.status = 'up';
      await simulation.advance(60_000);
      expect([unready(), await add('a', 1), staging.counts.write]).toEqual([['b', 'c'], [151], 0]);
    },
  );

  test('is refused when the address of one running node starts to lead to it', async () => {
    const { simulation, address, start, add, balances, unready, reasonsOf } = await startWallets();
    const staging = address.server.copy('staging');
    let server = address.server;
    await start({ c: { server: () => server } });
    await simulation.advance(5_000);
    await add('a', 50);
    server = staging;
    await simulation.advance(3_000);
    expect(reasonsOf('c')).toContain(copyRefusal);
    expect([unready(), await balances('c')]).toEqual([['c'], [150]]);
    server = address.server;
    await simulation.advance(3_000);
    expect([unready(), await balances('c')]).toEqual([[], [150]]);
  });

  test.each(['stopped', 'killed'])('is a restore once all hosts of the type were %s', async (how) => {
    const world = await startWallets();
    const { simulation, address, start, add, unready, warnings } = world;
    await start({ d: { hostsWallets: false } });
    const restored = address.server.copy('restored');
    await add('a', 50);
    if (how === 'stopped') await world.stop('a', 'b', 'c');
    else for (const name of ['a', 'b', 'c']) world.crash(name);
    address.server = restored;
    await start({ a: {}, b: {} });
    await simulation.advance(20_000);
    expect([unready(), await add('d', 1)]).toEqual([[], [101]]);
    expect(warnings.join()).not.toContain('this node has a copy');
  });

  test('and its original do not both serve after a full stop', async () => {
    const { simulation, address, start, add, unready } = await startWallets();
    const [original, one, two] = [address.server, address.server.copy('one'), address.server.copy('two')];
    await start({ a: { server: () => one }, b: { server: () => two }, c: {} });
    const before = original.counts.write;
    await simulation.advance(10_000);
    expect([unready().length, await add('a', 1)]).toEqual([2, [101]]);
    expect([one.counts.write, two.counts.write, original.counts.write - before].filter(Boolean)).toHaveLength(
      1,
    );
  });

  test('is what a node has that was cut off during a restore', async () => {
    const { simulation, database, network, address, start, stop, add, reasonsOf } = await startWallets();
    const restored = address.server.copy('restored');
    await add('a', 50);
    const heal = network.isolate('c');
    database.disconnected.add('c');
    await stop('a', 'b');
    await start({ a: { server: () => restored }, b: { server: () => restored } });
    await simulation.advance(30_000);
    heal();
    database.disconnected.delete('c');
    await simulation.advance(30_000);
    expect(reasonsOf('c')).toContain('this node has a copy of it: the database "original"');
    expect(await add('c', 1)).toEqual([101]);
  });
});

describe('after a failover', () => {
  /** The standby lacks the last 50 cents. */
  async function startWithLag(...options: Parameters<typeof startWallets>) {
    const world = await startWallets(...options);
    const standby = world.address.server.copy('standby');
    await world.add('a', 50);
    return { ...world, standby };
  }

  test.each([true, false])(
    'entities and watches show the stored state (exclusive: %s)',
    async (exclusive) => {
      const world = await startWithLag({ exclusive });
      const { simulation, standby, failOver, refOf, balances, unready, warnings } = world;
      const seen: number[] = [];
      void (async () => {
        for await (const cents of live(refOf('a', '1')).cents()) seen.push(cents);
      })();
      await simulation.advance(100);
      failOver(standby);
      await simulation.advance(3_000);
      expect([seen, await balances('b'), unready()]).toEqual([[150, 100], [100], []]);
      expect(ofStores(warnings)).toEqual([lostWrites, lostWrites, lostWrites]);
    },
  );

  test.each([
    ['removed', undefined],
    ['postponed', 3_600_000],
  ])('a reminder fires that a lost write had %s', async (_, afterMs) => {
    const { simulation, address, failOver, callAll, balances } = await startWallets();
    await callAll('a', (ref) => ref.ask.plan(5_000));
    const standby = address.server.copy('standby');
    await callAll('a', (ref) => ref.ask.plan(afterMs));
    failOver(standby);
    await simulation.advance(5_500);
    expect(await balances('a')).toEqual([1_100]);
  });

  test('a reminder fires again if its effect was lost, and not at all if it was lost itself', async () => {
    const { simulation, address, failOver, callAll, balances } = await startWallets();
    await callAll('a', (ref) => ref.ask.plan(1_000));
    const standby = address.server.copy('standby');
    await simulation.advance(2_000);
    await callAll('a', (ref) => ref.ask.plan(8_000));
    failOver(standby);
    await simulation.advance(3_000);
    expect(await balances('a')).toEqual([1_100]);
    await simulation.advance(60_000);
    expect(await balances('a')).toEqual([1_100]);
  });

  test('a node that starts before the others have noticed it is not refused', async () => {
    const { simulation, standby, failOver, start, balances, unready, warnings } = await startWithLag();
    failOver(standby);
    await start({ d: {} });
    await simulation.advance(3_000);
    expect([unready(), await balances('d')]).toEqual([[], [100]]);
    expect(ofStores(warnings)).toEqual([lostWrites, lostWrites, lostWrites]);
  });

  test('the other nodes go on although one has died with the server', async () => {
    const { simulation, standby, failOver, crash, add, unready, warnings } = await startWithLag();
    crash('a');
    failOver(standby);
    await simulation.advance(5_000);
    expect([unready(), await add('b', 1)]).toEqual([[], [101]]);
    expect(ofStores(warnings)).toEqual([lostWrites, lostWrites]);
  });

  test.each([10, 700, 1_400, 2_100])('and another one %i ms later, no node is refused', async (gapMs) => {
    const { simulation, standby, failOver, balances, unready, warnings } = await startWithLag();
    const second = standby.copy('second');
    failOver(standby);
    await simulation.advance(gapMs);
    failOver(second);
    await simulation.advance(3_000);
    expect([unready(), await balances('a')]).toEqual([[], [100]]);
    expect(warnings.join()).not.toContain('copy');
  });

  test('of the database that is also the consensus, no node is refused', async () => {
    const { simulation, database, standby, failOver, start, add, unready, warnings } = await startWithLag();
    database.replace();
    failOver(standby);
    await start({ d: {} });
    await simulation.advance(20_000);
    expect([unready(), await add('d', 1)]).toEqual([[], [101]]);
    expect(warnings.join()).not.toContain('copy');
  });

  test('a write that is being retried does not replace a later one with its lost state', async () => {
    const { simulation, standby, failOver, refOf, start, balances, warnings } = await startWithLag();
    const wallet = refOf('a', '1');
    // The lost write had version 2, so the standby accepts version 3 once it has another version 2.
    standby.postponedVersion = 3;
    failOver(standby);
    void wallet.ask.add(7).catch(() => {});
    await simulation.runUntil(() => ofStores(warnings).length === 3);
    expect(await simulation.settle(wallet.ask.add(1))).toBe(101);
    standby.postponedVersion = undefined;
    await simulation.advance(10_000);
    await start({ a: {}, b: {}, c: {} });
    await simulation.advance(5_000);
    expect(await balances('a')).toEqual([101, 100]);
  });
});

test('a restart of the server refuses no node and reloads no entity', async () => {
  const { simulation, address, start, callAll, unready, warnings } = await startWallets();
  const activations = () => callAll('a', (ref) => ref.ask.activation());
  const before = await activations();
  address.server.restart();
  await simulation.advance(5_000);
  expect(await activations()).toEqual(before);
  address.server.restart();
  await start({ d: {} });
  await simulation.advance(3_000);
  expect([unready(), warnings]).toEqual([[], []]);
});

test('a restart of the server reloads no entity on a node that reconnects late', async () => {
  const { simulation, address, start, callAll } = await startWallets();
  const unreachable = Object.assign(address.server.copy('unreachable'), { status: 'down' });
  let isCut = false;
  await start({ c: { server: () => (isCut ? unreachable : address.server) } });
  await simulation.advance(10_000);
  const activations = () => callAll('a', (ref) => ref.ask.activation());
  const before = await activations();
  isCut = true;
  address.server.restart();
  await simulation.advance(3_000);
  isCut = false;
  await simulation.advance(10_000);
  expect(await activations()).toEqual(before);
});

test('a node refuses another store that appears at its address', async () => {
  const { simulation, address, reasonsOf } = await startWallets();
  address.server = new SimulatedStoreServer('empty');
  await simulation.advance(3_000);
  for (const name of ['a', 'b', 'c']) expect(reasonsOf(name)).toContain('this node has the database "empty"');
  expect(address.server.counts.write).toBe(0);
});

test.each([
  ['up', 30],
  ['down', 30],
  ['hung', 5],
] as const)('a node asks a server that is %s %i times a minute, and stays ready', async (status, count) => {
  const { simulation, address, failOver, add, balances, unready, warnings } = await startWallets();
  const { server } = address;
  const standby = server.copy('standby');
  await add('a', 50);
  const before = server.counts.identify;
  server.status = status;
  await simulation.advance(60_000);
  // A pause starts when the previous read has ended, so the minute's last read may come just after it.
  expect(Math.ceil((server.counts.identify - before) / 3)).toBe(count);
  expect([unready(), ofStores(warnings), warnings.filter((text) => text.includes('identify'))]).toEqual([
    [],
    [],
    [],
  ]);
  failOver(standby);
  await simulation.advance(12_100);
  expect(await balances('a')).toEqual([100]);
});

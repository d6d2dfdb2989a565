// Tests reminders when their entities move and when their nodes crash.
import { ask, durable, memoryStateStore, message, protocol, tell } from '@actor/core';
import { Envelope, Method, type ReplySink } from '@actor/core/internal';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, type EntitiesOf, replicatedState } from '../../src/index.ts';
import { createSystemRequestHandlers } from '../../src/entity-engine/entities/system-requests.ts';
import { Reminders } from '../../src/entity-engine/reminders/reminders.ts';
import { ownedShards } from '../shards/owned-shards.ts';
import { World } from '../world.ts';
import { expiryWithoutPeers, typeContext } from '../type-context.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle, advance } = simulatedTime(() => world.simulation);

const Bell = protocol('bell', { ring: tell<number>(), count: ask<void, number>() });

interface Firing {
  readonly id: string;
  readonly node: string;
}
let fired: Firing[] = [];
let onHandled: (node: string) => void = () => {};
beforeEach(() => {
  fired = [];
  onHandled = () => {};
});

/** Hosts bells whose handler takes `ms`. */
function hostBells(node: ClusterManager): EntitiesOf<typeof Bell> {
  const name = node.self().nodeId;
  const bell = durable(Bell, {
    state: () => ({ count: 0 }),
    on: {
      async ring(ctx, ms) {
        fired.push({ id: `${ctx.entityId}`, node: name });
        ctx.state.count += 1;
        if (ms > 0) await new Promise<void>((resolve) => void world.simulation.after(ms, resolve));
        ctx.afterCommit(() => onHandled(name));
      },
      count: (ctx) => ctx.state.count,
    },
  });
  return node.entities(bell, { shards: 16, store: replicatedState(), passivateAfterMs: 1_000 });
}

const handle = (name: string): EntitiesOf<typeof Bell> => world.node(name).entities(Bell);

async function start(names: string): Promise<void> {
  const configs = Object.fromEntries([...names].map((name) => [name, world.withRaft(name)]));
  for (const node of await world.of(names, {}, configs)) hostBells(node);
  await advance(3_000);
}

const ids = Array.from({ length: 40 }, (_, number) => `${number}`);
const remindAll = (afterMs: number, ms = 0): Promise<unknown> =>
  settle(Promise.all(ids.map((id) => handle('a').remind(id, 'x', { afterMs }, message('ring', ms)))));
const sorted = (): string[] => fired.map(({ id }) => id).toSorted((a, b) => Number(a) - Number(b));

test('replicated reminders fire on time after every node has crashed and restarted', async () => {
  await start('abc');
  await remindAll(120_000);
  for (const name of 'abc') {
    world.crash(name);
    await advance(10_000);
    hostBells(await world.start(name, world.withRaft(name)));
    await world.agree('abc');
  }
  expect(fired).toEqual([]);
  await advance(120_000);
  expect(sorted()).toEqual(ids);
});

test('an entity handles each reminder once, even if its node crashes just after the handler’s write', async () => {
  await start('abc');
  await remindAll(10_000);
  let lost: string | undefined;
  onHandled = (name) => {
    if (name === 'a' || lost !== undefined) return;
    lost = name;
    world.crash(name);
  };
  await advance(60_000);
  expect(lost).toBeDefined();
  for (const id of ids) expect(await settle(handle('a').get(id).ask.count())).toBe(1);
});

test('a remind request that arrives while the shard changes owner is routed again', async () => {
  const runtime = world.simulation.runtime('x');
  const ownership = { isHeld: true, epoch: 1 };
  const shards = ownedShards(ownership);
  const shard = shards.acquire(0, 1);
  // The shard has left and come back since the request arrived.
  ownership.epoch = 2;
  const reminders = new Reminders({
    ...typeContext(Bell, { runtime, shards }),
    expiry: expiryWithoutPeers,
    onOutcomeStored: () => {},
    mayActivate: () => true,
    send: () => {},
    copy: (value) => ({ copy: value, bytes: 1 }),
    mayHaveList: async () => true,
    open: () => new Promise(() => {}),
    store: { index: memoryStateStore()().index } as never,
  });
  const reply = { kind: 'ask', closed: false, reject: expect.unreachable } as unknown as ReplySink;
  const request = { name: 'x', time: { afterMs: 1 }, message: message('ring', 0) };
  const envelope = new Envelope(new Method('$remind', 'ask'), request, undefined, reply);
  const resent: unknown[] = [];
  const requests = createSystemRequestHandlers({
    ...typeContext(Bell, { runtime, resend: (...all) => void resent.push(all) }),
    localSystem: { handled: expect.unreachable } as never,
    reminders,
    answerQuery: expect.unreachable,
    findActivation: () => expect.unreachable(),
  });
  expect(requests.get('$remind')?.({ id: 'a', shard }, envelope)).toBe(true);
  await advance(1_000);
  expect(resent).toMatchObject([['a', { method: envelope.method, payload: envelope.payload }]]);
});

test('a reminder handler that is running when its node leaves finishes, and does not run again', async () => {
  await start('abc');
  await remindAll(5_000, 1_000);
  await world.simulation.runUntil(() => fired.some(({ node }) => node === 'b'), {
    what: 'a reminder to fire on b',
  });
  await settle(world.node('b').leave());
  await advance(60_000);
  expect(sorted()).toEqual(ids);
});

test('a reminder whose handler was removed by one deployment fires after a later deployment restores the handler', async () => {
  const redeploy = async (host: (node: ClusterManager) => unknown): Promise<void> => {
    world.crash('a');
    host(await world.start('a', { ...world.withRaft('a'), joinAddresses: [] }));
    await advance(5_000);
  };
  hostBells(await world.start('a', { ...world.withRaft('a'), joinAddresses: [] }));
  await settle(handle('a').remind('7', 'x', { afterMs: 20_000 }, message('ring', 0)));
  const other = durable(protocol('bell', { count: ask<void, number>() }), { on: { count: () => 0 } });
  await redeploy((node) => node.entities(other, { shards: 16, store: replicatedState() }));
  await advance(60_000);
  expect(await settle(handle('a').reminders('7'))).toMatchObject([
    { dueMs: undefined, failure: 'the actor has no message "ring"' },
  ]);
  await redeploy(hostBells);
  expect(sorted()).toEqual(['7']);
  expect(await settle(handle('a').reminders('7'))).toEqual([]);
});

test('a singleton that was down when its nightly reminder was due runs the reminder once after it restarts', async () => {
  const Job = protocol('job', { run: tell() });
  let runs = 0;
  const job = durable(Job, {
    onStart: (ctx) => ctx.remind('nightly', { cron: '0 3 * * *' }, message('run')),
    on: { run: () => void (runs += 1) },
  });
  const start = async (): Promise<void> => {
    const node = await world.start('a', { ...world.withRaft('a'), joinAddresses: [] });
    node.singleton(job, { name: 'nightly', store: replicatedState() });
    await advance(5_000);
  };
  await start();
  world.crash('a');
  await advance(30 * 3_600_000);
  expect(runs).toBe(0);
  await start();
  expect(runs).toBe(1);
  await advance(3_600_000);
  expect(runs).toBe(1);
});

// The handle's own retries, after a lost reply and with a wrong clock.
import { ActorError, protocol, type Runtime } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { runMessages, type RunRef } from '../src/handle/messages.ts';
import { RemoteRunHandle } from '../src/handle/run-handle.ts';
import { day, ids, Job, World } from './world.ts';

const job = workflow(Job, async (run, input) => {
  if (input === 'broken')
    await run.step('break', () => Promise.reject(new Error('broken')), { retry: { max: 0 } });
  return (await run.until('note')).payload;
});

/** Returns a handle whose first reply is lost. It retries when `meanwhile` has finished. */
function lossyHandle(world: World, meanwhile: () => Promise<unknown>): RemoteRunHandle {
  const { ask } = world.cluster('a').entities(protocol('job', runMessages)).get('7');
  let attempts = 0;
  const send = (name: string) => async (request: unknown) => {
    const reply = await (Reflect.get(ask, name) as (request: unknown) => Promise<unknown>).call(ask, request);
    if ((attempts += 1) > 1) return reply;
    await meanwhile();
    throw new ActorError('ACTOR_LINK_LOST', 'The reply was lost.');
  };
  const ref = { ask: Object.fromEntries(Object.keys(runMessages).map((name) => [name, send(name)])) };
  return new RemoteRunHandle('7', ref as unknown as RunRef, Job, world.cluster('a').system.runtime);
}

const patient = { timeoutMs: 600_000 };

test.each([
  ['tell', '', (handle: RemoteRunHandle) => handle.tell['note']?.('hi', patient), 'waiting'],
  ['cancel', '', (handle: RemoteRunHandle) => handle.cancel('', patient), 'waiting'],
  ['retry', 'broken', (handle: RemoteRunHandle) => handle.retry(patient), 'stuck'],
])("the late retry of a %s doesn't reach the id's next run", async (_, input, call, state) => {
  const world = new World();
  const one = (await world.node('a', job, { keepMs: 0 })).get('7');
  await world.settle(one.start(input));
  await world.pass(100);
  let before: unknown;
  const handle = lossyHandle(world, async () => {
    await world.sleep(100);
    await one.cancel('', { undo: false });
    await world.sleep(240_000);
    await one.start(input);
    await world.sleep(100);
    before = await one.status();
    await world.sleep(100);
  });
  await world.settle(Promise.resolve(call(handle)));
  await world.pass(100);
  expect(before).toMatchObject({ state });
  expect(await world.settle(one.status())).toEqual(before);
});

test("a sender whose clock is behind can send to the id's next run", async () => {
  const world = new World();
  const one = (await world.node('a', job, { keepMs: 1_000 })).get('7');
  await world.settle(one.start('').then(() => one.tell.note('first')));
  await world.pass(5_000);
  const { runtime } = world.cluster('a').system;
  const slow: Runtime = new Proxy(runtime, {
    get: (_, name) =>
      name === 'wallMs'
        ? () => runtime.wallMs() - 600_000
        : (Reflect.get(runtime, name) as () => void).bind(runtime),
  });
  const ref = world.cluster('a').entities(protocol('job', runMessages)).get('7');
  await world.settle(Promise.resolve(new RemoteRunHandle('7', ref, Job, slow).tell['note']?.('second')));
  expect(await world.settle(one.run(''))).toBe('second');
});

/** Opens the id "7" for the requests that a gateway sends for a user's own key, and for plain asks. */
async function openForClient(definition: typeof job) {
  const world = new World();
  const one = (await world.node('a', definition, { keepMs: 0 })).get('7');
  const { ask } = world.cluster('a').entities(protocol('job', runMessages)).get('7');
  const start = (key: string, retryMs: number) =>
    world.settle(ask['workflow-start']({ input: '', key, retryMs, recordsJoin: true }));
  return { world, one, ask, start };
}

test("short calls don't displace the tombstone of a call that may be repeated for hours", async () => {
  let runs = 0;
  const { world, start } = await openForClient(workflow(Job, (run) => run.step('count', () => (runs += 1))));
  for (const key of ['click', ...ids(101), 'click']) {
    await start(key, key === 'click' ? day : 185_000);
    await world.pass(50);
  }
  expect(runs).toBe(102);
});

test("expired keys don't displace the key of a call that may be repeated for hours", async () => {
  const { world, one, ask, start } = await openForClient(
    workflow(Job, async (run) => [(await run.until('note')).payload, (await run.until('note')).payload]),
  );
  const note = () =>
    world.settle(ask['workflow-send']({ name: 'note', payload: 'first', key: 'click', retryMs: day }));
  await start('start', day);
  await note();
  for (const key of ids(1_000)) {
    await start(key, 185_000);
    if (key === '500') await world.pass(300_000);
  }
  await note();
  await world.settle(one.tell.note('second'));
  expect(await world.settle(one.result())).toEqual(['first', 'second']);
});

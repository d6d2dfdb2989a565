// Tests that replies and cancellations reach a run that has no room for its sender's earlier messages.

import { describe, expect, test } from 'vitest';
import { Feed, FeedWorld } from './feed-world.ts';
import { jobOf } from './wallet-world.ts';
import { day } from './world.ts';

const sleeper = jobOf((run) => run.sleep('nap', day));
const acknowledger = jobOf(async (run) => {
  for (;;) {
    const { payload } = await run.until('note');
    await run.entities(Feed).get(run.id).ask.ack(Number(payload));
  }
});

describe.each([1, 2])('with %i stores', (stores) => {
  test('a run that calls the sender of each message handles a burst, in order', async () => {
    const world = new FeedWorld(stores);
    await world.boot(acknowledger);
    await world.send({ start: '' }, 50);
    await world.pass(10_000);
    expect(await world.read()).toEqual({ acks: [...Array(50).keys()], ends: [], failures: {} });
    expect(await world.queued('job/1')).toBe(0);
  });

  test('a cancellation ends a full run at once, and the waiting messages fail', async () => {
    const world = new FeedWorld(stores);
    await world.boot(sleeper);
    await world.send({ start: '' }, 45);
    await world.pass(90_000);
    await world.send({ cancel: 'stop' });
    expect(await world.read()).toEqual({ acks: [], ends: ['stop'], failures: { WORKFLOW_ENDED: 8 } });
    expect(await world.queued('job/1')).toBe(0);
  });

  test('a start passes the messages that have filled its id, and the run gets them in order', async () => {
    const world = new FeedWorld(stores);
    await world.boot(acknowledger);
    await world.send(45, { start: '' });
    await world.pass(10_000);
    expect(await world.read()).toEqual({ acks: [...Array(45).keys()], ends: [], failures: {} });
  });

  test('a cancellation takes the start along that waits behind messages', async () => {
    const world = new FeedWorld(stores);
    await world.boot(sleeper);
    await world.send(45, { start: '' }, { cancel: 'stop' });
    expect(await world.read()).toMatchObject({ ends: ['stop'] });
  });
});

test('only the start of a run that the messages wait for passes them', async () => {
  const world = new FeedWorld();
  await world.boot(sleeper);
  await world.send(45);
  await world.send({ start: 'first' }, { start: 'second' });
  await world.pass(40_000);
  expect([await world.read(), await world.queued('job/1')]).toEqual([
    { acks: [], ends: [], failures: {} },
    9,
  ]);
});

test('a cancellation ends a full run although its sender has repeated the start', async () => {
  const world = new FeedWorld();
  await world.boot(sleeper, { keepMs: 0 });
  await world.send({ start: 'first' }, 45, { start: 'second' }, { cancel: 'stop' });
  await world.pass(120_000);
  expect(await world.read()).toMatchObject({ ends: ['stop'], failures: { WORKFLOW_ID_TAKEN: 1 } });
  expect(await world.queued('job/1')).toBe(0);
});

test('with a reused id, each cancellation ends its own run, and no later one', async () => {
  const world = new FeedWorld();
  const one = await world.boot(sleeper, { keepMs: 0 });
  await world.send({ start: '' }, 45, { cancel: 'first' });
  await world.send({ start: '' }, 45, { cancel: 'second' });
  await world.send({ start: '' });
  await world.pass(120_000);
  expect(await world.read()).toMatchObject({ ends: ['first', 'second'] });
  expect(await world.settle(one!.status())).toMatchObject({ state: 'sleeping' });
});

test('a cancellation waits for a start that waits for a retry', async () => {
  const world = new FeedWorld();
  let failures = 2;
  world.interceptors = [
    {
      handle(message, next) {
        if (message.name === 'run' && (failures -= 1) >= 0) throw new Error('broken');
        return next();
      },
    },
  ];
  const one = await world.boot(sleeper);
  await world.send({ start: '' }, { cancel: 'stop' });
  expect(await world.settle(one!.status())).toMatchObject({ state: 'new' });
  await world.pass(30_000);
  expect([await world.read(), failures]).toMatchObject([{ ends: ['stop'] }, -1]);
});

test('a cancellation whose notification is lost in a crash reaches a full run', async () => {
  const world = new FeedWorld();
  await world.boot(sleeper);
  await world.send({ start: '' }, 45);
  await world.pass(90_000);
  world.kill('a');
  await world.boot(undefined);
  await world.send({ cancel: 'stop' });
  world.kill('a');
  await world.boot(sleeper);
  await world.pass(5_000);
  expect(await world.read()).toMatchObject({ ends: ['stop'] });
});

test('the undo of a full run gets its replies, and the run rejects further messages meanwhile', async () => {
  const world = new FeedWorld();
  await world.boot(
    jobOf(async (run) => {
      await run.step('pay', () => {}, {
        undo: (_, { entities }) => world.sleep(2_000).then(() => entities(Feed).get('1').ask.ack(-1)),
      });
      await run.sleep('nap', day);
    }),
  );
  await world.send({ start: '' }, 45);
  await world.send({ cancel: 'stop' });
  expect(await world.read()).toEqual({ acks: [], ends: [], failures: { WORKFLOW_ENDED: 8 } });
  await world.pass(2_000);
  expect(await world.read()).toMatchObject({ acks: [-1], ends: ['stop'] });
});

test.each(['handle', 'deadline'])('the %s ends a full run', async (way) => {
  const world = new FeedWorld();
  const one = await world.boot({ ...sleeper, deadlineMs: way === 'deadline' ? 2_000 : day });
  await world.send({ start: '' }, 45);
  if (way === 'handle') await world.settle(one!.cancel('stop'));
  await world.pass(2_000);
  expect((await world.read()).ends).toHaveLength(1);
});

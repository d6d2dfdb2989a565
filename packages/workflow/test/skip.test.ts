// Tests that `skip` of `testCluster` gives the application the same times as `sleep`, at a fraction of the cost.

import { defineApp } from '@actor/cluster';
import { actor, ask, durable, message, protocol, restart, tell } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { createTimedApp, timedErrors, timedEvents } from './timed-app.ts';

const [hourMs, dayMs] = [3_600_000, 86_400_000];

test('a skip runs every kind of due work in order and at its time', async () => {
  const { host, readEvents } = createTimedApp();
  await testCluster({ host, standalone: true, expectedErrors: timedErrors }, async (t) => {
    await t.app.start();
    await t.skip(4 * hourMs);
  });
  expect(readEvents()).toEqual(timedEvents);
});

test('Date follows the clock from startAt, in the test and the application, and is real afterwards', async () => {
  const Clock = protocol('clock', { read: ask<void, number[]>() });
  const clock = actor(Clock, { on: { read: (ctx) => [Date.now(), +new Date(), ctx.now()] } });
  const host = defineApp((cluster) => cluster.entities(clock));
  await testCluster({ host, standalone: true, startAt: new Date('2130-02-27') }, async (t) => {
    await t.skip(2 * dayMs);
    await t.crash();
    expect(new Date().toISOString()).toMatch(/^2130-03-01T00:00:0/);
    expect(await t.app.get('a').ask.read()).toEqual([t.now(), t.now(), Date.now()]);
  });
  expect(new Date().getFullYear()).toBeLessThan(2130);
  await expect(testCluster({ host, startAt: new Date('soon') }, () => {})).rejects.toThrow('startAt');
});

test('a skip that runs out of events names the time that it has reached and the next work', async () => {
  const Beat = protocol('beat', { start: ask(), beat: tell() });
  const beat = durable(Beat, {
    state: () => ({}),
    on: { start: (ctx) => ctx.remind('beat', { cron: '* * * * *' }, message('beat')), beat() {} },
  });
  const host = defineApp((cluster) => cluster.entities(beat));
  const run = testCluster({ host, standalone: true }, async (t) => {
    await t.app.get('a').ask.start();
    await t.skip(dayMs, { eventsMax: 500 });
  });
  await expect(run).rejects.toThrow(/500 events .* reached 2023-11-14T2.* a reminder of beat\/a due next/);
});

test('a skip stops for the sleeps of the test and of its fakes', async () => {
  await testCluster({ host: (cluster) => cluster, standalone: true }, async (t) => {
    const startMs = t.now();
    const waits = [t.sleep(hourMs), sleepOn(t.app, 2 * hourMs), t.skip(3 * hourMs), t.skip(dayMs)];
    const times = await Promise.all(
      waits.map((wait) => wait.then(() => Math.floor((t.now() - startMs) / 1_000))),
    );
    expect(times).toEqual([3_600, 7_200, 10_800, 86_400]);
  });
});

test('a skip stops for the first tick of a poll after other work, and jumps over the idle ones', async () => {
  let [ticks, changedMs, noticedMs] = [0, Infinity, Infinity];
  const poller = actor(protocol('poller', { start: ask() }), {
    on: {
      start(ctx) {
        const look = () =>
          void ((ticks += 1), changedMs < Infinity && (noticedMs = Math.min(noticedMs, ctx.now())));
        ctx.every(60_000, look, { keepAlive: true, isPoll: true });
        ctx.after(10 * dayMs + 30_000, () => void (changedMs = ctx.now()));
      },
    },
  });
  await testCluster({ host: (cluster) => cluster.entities(poller), standalone: true }, async (t) => {
    await t.app.get('a').ask.start();
    await t.skip(30 * dayMs);
  });
  expect(Math.round((noticedMs - changedMs) / 1_000)).toBe(30);
  expect(ticks).toBeLessThan(10);
});

test('the restart limit and the backoff of an actor count the time that a skip jumps over', async () => {
  const startsMs: number[] = [];
  const flaky = actor(protocol('flaky', { fail: tell() }), {
    supervise: restart({ max: 1, withinMs: hourMs, backoffMinMs: hourMs }),
    onStart: (ctx) => void (startsMs.push(ctx.now()), ctx.after(dayMs, message('fail'))),
    on: { fail: () => Promise.reject(new Error('once a day')) },
  });
  const host = defineApp((cluster) => cluster.system.spawn(flaky));
  await testCluster({ host, standalone: true, expectedErrors: [/once a day/] }, (t) => t.skip(3.5 * dayMs));
  expect(startsMs.map((ms) => Math.floor((ms - startsMs[0]!) / hourMs))).toEqual([0, 25, 50, 75]);
});

test('a skip jumps over the retries of messages that wait for a full run, and delivers them once it has room', async () => {
  const Reader = protocol('reader', { run: ask(), note: tell<string>() });
  let endMs = Infinity;
  const reader = workflow(Reader, async (run) => {
    await run.sleep('away', 10 * dayMs);
    for (let count = 0; count < 7; count++) await run.until('note');
    await run.step('end', () => void (endMs = Date.now()));
  });
  const writer = durable(protocol('writer', { send: ask() }), {
    on: { send: (ctx) => ctx.outbox(Reader, 'a').tell.note('x'.repeat(60_000)) },
  });
  const host = defineApp((cluster) => [workflows(cluster, reader), cluster.entities(writer)] as const);
  await testCluster({ host, standalone: true, expectedErrors: [/too many messages/] }, async (t) => {
    const [[readers, writers], startMs] = [t.app, t.now()];
    await readers.get('a').start();
    for (let count = 0; count < 7; count++) await writers.get('a').ask.send();
    await t.skip(12 * dayMs, { eventsMax: 5_000 });
    expect(endMs - startMs - 10 * dayMs).toBeLessThan(60_000);
  });
});

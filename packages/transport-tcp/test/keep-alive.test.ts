import type { Lane } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import type { Connection } from '../src/connection.ts';
import { KeepAlive } from '../src/keep-alive.ts';

/** Runs a KeepAlive on fake lanes whose traffic the test controls, and records its pings and events. */
function watch(keepAliveMs: number, linkCount = 1) {
  const simulation = new Simulation();
  const events: string[] = [];
  const lane = (name: Lane) => ({
    activityCount: 0,
    sentFrameCount: 0,
    ping: () => void events.push(`ping ${name}`),
  });
  const [control, user] = [lane('control'), lane('user')];
  const lanes = new Map([
    ['control', control],
    ['user', user],
  ]) as unknown as ReadonlyMap<Lane, Connection>;
  const options = {
    runtime: simulation.runtime('a'),
    keepAliveMs,
    keepAliveMissesMax: 1,
    linkCount: () => linkCount,
  };
  const keepAlive = new KeepAlive(lanes, options, {
    onCheck: () => {},
    onSuspect: () => void events.push('suspect'),
    onLost: () => {
      events.push('lost');
      keepAlive.end();
    },
  });
  return { simulation, events, control, user, keepAlive };
}

describe('a link', () => {
  test('an idle link is pinged after keepAliveMs, and is lost if it never responds', async () => {
    const { simulation, events } = watch(3_000);
    // The first check always counts as activity.
    await simulation.advance(3_999);
    expect(events).toEqual([]);
    await simulation.advance(1);
    expect(events).toEqual(['ping control', 'ping user']);
    await simulation.advance(10_000);
    expect(events.slice(2)).toEqual(['suspect', 'suspect', 'ping control', 'ping user', 'lost']);
  });

  test('a link in use is marked as suspect after at most three seconds without a response', async () => {
    const { simulation, events, user, keepAlive } = watch(60_000);
    await simulation.advance(1_000);
    user.sentFrameCount += 1;
    await simulation.advance(1_000);
    expect([events, keepAlive.isSuspect]).toEqual([['ping control'], false]);
    await simulation.advance(1_000);
    expect([events, keepAlive.isSuspect]).toEqual([['ping control', 'suspect'], true]);
  });

  test('a link is no longer suspect as soon as the peer responds', async () => {
    const { simulation, events, control, keepAlive } = watch(60_000);
    await simulation.advance(1_000);
    control.sentFrameCount += 1;
    await simulation.advance(2_000);
    expect(keepAlive.isSuspect).toBe(true);
    control.activityCount += 1;
    expect(keepAlive.isSuspect).toBe(false);
    await simulation.advance(10_000);
    expect(events).toEqual(['ping control', 'suspect']);
  });

  test.each([
    [10, 3_000],
    [100, 30_000],
    [1_000, 60_000],
  ])('on a node with %i links, an unused link is pinged after %i ms', async (linkCount, afterMs) => {
    const { simulation, events } = watch(3_000, linkCount);
    await simulation.advance(afterMs + 999);
    expect(events).toEqual([]);
    await simulation.advance(3_001);
    expect(events).toEqual([
      'ping control',
      'ping user',
      'suspect',
      'suspect',
      'ping control',
      'ping user',
      'lost',
    ]);
  });

  test('a lane in use is pinged and lost just as soon on a node with many links', async () => {
    const [few, many] = [watch(3_000), watch(3_000, 100)];
    for (const { simulation, control, user } of [few, many]) {
      await simulation.advance(1_000);
      user.sentFrameCount += 1;
      for (let second = 0; second < 6; second += 1) {
        control.activityCount += 1;
        await simulation.advance(1_000);
      }
    }
    expect(few.events).toEqual(['ping user', 'ping user', 'lost']);
    expect(many.events).toEqual(few.events);
  });

  test('a lane that falls silent in the middle of an exchange is lost just as soon on a node with many links', async () => {
    const [few, many] = [watch(3_000), watch(3_000, 100)];
    for (const { simulation, control } of [few, many]) {
      await simulation.advance(1_000);
      control.activityCount += 1;
      control.sentFrameCount += 1;
      await simulation.advance(7_000);
    }
    expect([few.events.at(-1), many.events.at(-1)]).toEqual(['lost', 'lost']);
  });

  test('a link with traffic in both directions is never pinged', async () => {
    const { simulation, events, control, user } = watch(1_000);
    for (let second = 0; second < 20; second += 1) {
      for (const lane of [control, user]) lane.activityCount = lane.sentFrameCount += 1;
      await simulation.advance(1_000);
    }
    expect(events).toEqual([]);
  });
});

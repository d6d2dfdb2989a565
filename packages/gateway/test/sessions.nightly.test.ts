import { describe, expect, test } from 'vitest';
import { numbers, collectStream, World } from './world.ts';

describe('reconnects', () => {
  test('200 asks run once each and in order across 20 disconnects and three nodes', async () => {
    const world = await World.of('abc');
    const { lobby } = world.client({ askTimeoutMs: 60_000 });
    const lines = collectStream(lobby.stream.lines({ after: 0 }));
    const answers: Promise<number>[] = [];
    for (const text of numbers(200)) {
      answers.push(lobby.ask.say(text));
      await world.pass(answers.length % 10 === 0 ? 12 : 40);
      if (answers.length % 10 === 0) world.wire.cut();
    }
    expect(await world.settle(Promise.all(answers))).toEqual(numbers(200).map((text) => Number(text) + 1));
    await world.pass(1_000);
    expect(world.texts).toEqual(numbers(200));
    expect(lines.values).toEqual(world.controls.lines);
    // The stream was never interrupted, so the actor saw no reconnect.
    expect(world.controls.signals.map(({ aborted }) => aborted)).toEqual([false]);
    expect(new Set(world.internet.wires.map(({ gateway }) => gateway?.nodeId)).size).toBe(3);
  });

  test('a thousand reconnects leave one session and leak nothing', async () => {
    const world = await World.of('abc');
    const { lobby } = world.client();
    for (const text of numbers(1_000)) {
      await world.settle(lobby.ask.say(text));
      world.wire.cut();
    }
    await world.pass(1_000);
    const sum = (name: string): number =>
      [...'abc'].reduce((all, at) => all + (world.service(at).inspect()[name] ?? 0), 0);
    expect(['sessions', 'cut', 'calls', 'handshakes'].map(sum)).toEqual([1, 0, 0, 0]);
    expect(sum('relayed')).toBeLessThanOrEqual(1);
    expect(world.texts).toEqual(numbers(1_000));
  });
});

describe('node failures and shutdowns', () => {
  test('a draining node moves its clients away gradually, including clients that it only relays, and no ask fails', async () => {
    const world = await World.of('abc');
    const clients = numbers(36).map((at) => world.client({ token: `user-${at}` }));
    let [hasEnded, asks] = [false, 0];
    const asking = clients.map(async ({ lobby }) => {
      for (; !hasEnded; asks += 1) await Promise.all([lobby.ask.me(), world.controls.pause(200)]);
    });
    await world.pass(500);
    for (const wire of world.internet.open.slice(0, 10)) wire.cut();
    await world.pass(1_500);
    const before = world.internet.wires.length;
    const stopping = world.node('b').stop({ drainMs: 5_000 });
    await world.pass(4_990);
    expect(world.service('b').inspect()).toMatchObject({ sessions: 0, relayed: 0 });
    await world.settle(stopping);
    hasEnded = true;
    await world.settle(Promise.all(asking));
    const times = world.internet.wires.slice(before).map(({ dialledMs }) => dialledMs);
    expect(Math.max(...times) - Math.min(...times)).toBeGreaterThan(2_500);
    expect(asks).toBeGreaterThan(1_000);
    expect(world.errors).toEqual([]);
  });
});

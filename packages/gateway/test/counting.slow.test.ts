import { counts, kindOf } from '@actor/client/wire';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { SimulatedSocket } from './internet.ts';
import { prices } from './room.ts';
import { collectStream, World } from './world.ts';

const steps = [
  'tell',
  'burst',
  'ask',
  'expire',
  'stream',
  'abort',
  'subscribe',
  'publish',
  'cut',
  'stall',
] as const;

const withoutTimeout = (text: string): string => text.replace(/,"ms":\d+/, '');

/**
 * Returns the valid retransmissions of a frame: the same call with a shorter timeout, or a cancel frame if
 * the call has ended.
 */
function resentFormsOf(text: string): readonly string[] {
  const [, id] = /^\{"(?:ask|tell|stream|subscribe)":(\d+)/.exec(text) ?? [];
  return [withoutTimeout(text), ...(id === undefined ? [] : [`{"cancel":${id}}`])];
}

/**
 * Returns the counted frames of one direction, indexed by the receiver's count, and checks that each
 * retransmission matches the original.
 * @param countOf - Returns the count at which the frames of a connection start.
 */
function collectCountedFrames(
  wires: readonly SimulatedSocket[],
  side: 'up' | 'down',
  countOf: (wire: SimulatedSocket) => number,
): readonly string[] {
  const all: string[] = [];
  for (const wire of wires) {
    const counted = wire[side].filter((text) => counts(kindOf(JSON.parse(text))));
    expect(countOf(wire)).toBeLessThanOrEqual(all.length);
    for (const [at, text] of counted.entries()) {
      const first = (all[countOf(wire) + at] ??= text);
      if (side === 'down') expect(text).toBe(first);
      else expect(resentFormsOf(first)).toContain(withoutTimeout(text));
    }
  }
  return all;
}

const firstSeen = (texts: readonly string[]): number => JSON.parse(texts[0] ?? '{}').seen ?? 0;

test('client and gateway agree on how many frames each has received, for any sequence of calls and disconnects', async () => {
  const script = fc.array(fc.tuple(fc.constantFrom(...steps), fc.nat(60)), { minLength: 5, maxLength: 40 });
  const property = fc.asyncProperty(script, async (all) => {
    const world = await World.of('ab', { callsPerSecond: 50, resumeMs: 600_000 });
    const { client, lobby } = world.client();
    await world.settle(lobby.ask.me());
    const [accepted, ends]: [string[], (() => void)[]] = [[], []];
    const tell = (): unknown =>
      lobby.tell.post(`${accepted.length}`) === 'accepted' && accepted.push(`${accepted.length}`);
    const actions: Record<(typeof steps)[number], () => unknown> = {
      tell,
      burst: () => Array.from({ length: 60 }, tell),
      ask: () => lobby.ask.me().catch(() => {}),
      expire: () => lobby.ask.me(undefined, { timeoutMs: 15 }).catch(() => {}),
      stream() {
        const controller = new AbortController();
        collectStream(
          lobby.stream.lines({ after: accepted.length }, { signal: controller.signal, aheadMax: 4 }),
        );
        ends.push(() => controller.abort());
      },
      abort: () => ends.shift()?.(),
      subscribe: () => ends.push(client.subscribe('prices', () => {})),
      publish: () => world.node('b').publish(prices, { cents: 1 }),
      cut: () => world.wire.cut(),
      stall: () => world.wire.stall(),
    };
    for (const [step, ms] of all) {
      void actions[step]();
      await world.pass(ms);
    }
    // Once traffic has stopped, reconnect so that both sides report their counts.
    for (const ms of [10_000 + 20 * accepted.length, 1_000]) {
      world.wire.cut();
      await world.pass(ms);
    }
    const welcomed = world.internet.wires.filter(({ down }) => down[0]?.startsWith('{"welcome"'));
    const up = collectCountedFrames(welcomed, 'up', (wire) => firstSeen(wire.down));
    const down = collectCountedFrames(welcomed, 'down', (wire) => firstSeen(wire.up));
    expect([firstSeen(world.wire.down), firstSeen(world.wire.up)]).toEqual([up.length, down.length]);
    expect(world.texts).toEqual(accepted);
  });
  await fc.assert(property, {
    numRuns: Number(process.env['RUNS'] ?? 25),
  });
});

// Tests what an operator sees of an impaired node, and how the protection is turned off.

import { type Metrics } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { startCounters } from '../replicated-store/counters.ts';
import { LogRecorder } from '../world.ts';
import { ImpairmentWorld, refuse, sharedDatabase } from './impairment-world.ts';

let world: ImpairmentWorld;
beforeEach(() => (world = new ImpairmentWorld()));
afterEach(() => world.stop());

test('health and the log give the probe’s error or time, and the times of the witnesses', async () => {
  let travel = (): Promise<void> | void => {};
  const log = new LogRecorder();
  const storeOf = sharedDatabase((name) => (name === 'b' ? travel() : undefined));
  await startCounters(world, 'abc', () => ({ logger: log.logger }), storeOf);
  travel = refuse;
  await world.unreadyUnderLoad('abc', 8);
  const evidence = (result: string): unknown =>
    expect.stringMatching(
      `Its probe of "store counter" ${result}, while [ac] took \\d+ ms, [ac] took \\d+ ms`,
    );
  expect(world.node('b').health().reasons).toEqual([evidence('failed with ".*refused the connection."')]);
  expect(log.lines.map(({ fields }) => fields)).toContainEqual(
    expect.objectContaining({ evidence: evidence('failed with ".*refused the connection."') }),
  );
  travel = () => pause(world.seat('b').runtime, 700);
  await world.simulation.advance(2_000);
  expect(world.node('b').health().reasons).toEqual([evidence('got no reply in 500 ms')]);
});

test('a gauge is 1 while the node has given up', async () => {
  let [cutOff, withdrawn, update] = ['', NaN, (): void => {}];
  const metrics: Metrics = {
    counter: () => ({ add() {} }),
    histogram: () => ({ record() {} }),
    gauge: (name) => ({ set: (value) => void (name === 'actor_withdrawn' && (withdrawn = value)) }),
    beforeRead(listener) {
      const before = update;
      update = () => [before, listener].forEach((one) => one());
      return () => {};
    },
  };
  const read = (): number => (update(), withdrawn);
  const storeOf = sharedDatabase((name) => (name === cutOff ? refuse() : undefined));
  await startCounters(world, 'abc', (name) => (name === 'b' ? { metrics } : {}), storeOf);
  expect(read()).toBe(0);
  cutOff = 'b';
  await world.unreadyUnderLoad('abc', 6);
  expect(read()).toBe(1);
});

test('probeTimeoutMs: Infinity brings a node back at once, and keeps it until the option is set back', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
  world.node('b').reconfigure({ probeTimeoutMs: Infinity });
  expect(world.unready()).toBe('');
  expect(await world.unreadyUnderLoad('abc', 10)).toBe('');
  expect(world.node('b').inspect().shards[0]?.owned).toBe(2);
  expect(world.node('b').health().warnings).toContainEqual(
    expect.stringContaining('because probeTimeoutMs is Infinity'),
  );
  world.node('b').reconfigure({ probeTimeoutMs: 500 });
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
});

test('a long probeTimeoutMs has no effect once it is set back', async () => {
  let cutOff = '';
  await world.startWithDatabase((name) => (name === cutOff ? refuse() : undefined));
  for (const probeTimeoutMs of [600_000, 500]) {
    world.node('b').reconfigure({ probeTimeoutMs });
    await world.simulation.advance(1_000);
  }
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
});

test('nodes that never give up are still the witnesses of others', async () => {
  let cutOff = '';
  const storeOf = sharedDatabase((name) => (name === cutOff ? refuse() : undefined));
  await startCounters(world, 'abc', (name) => (name === 'b' ? {} : { probeTimeoutMs: Infinity }), storeOf);
  cutOff = 'b';
  expect(await world.unreadyUnderLoad('abc', 6)).toBe('b');
});

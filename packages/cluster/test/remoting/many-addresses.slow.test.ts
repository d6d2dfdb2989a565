import { afterEach, beforeEach, expect, test } from 'vitest';
import { World } from '../world.ts';

// Node.js emits a process warning about a possible leak when a signal has more than ten listeners.
const warnings: string[] = [];
const recordWarning = (warning: Error): void => void warnings.push(warning.name);
beforeEach(() => {
  warnings.length = 0;
  process.on('warning', recordWarning);
});
afterEach(() => {
  process.off('warning', recordWarning);
});

test('searching for 24 unreachable seeds causes no listener leak warning', async () => {
  const world = new World();
  const joinAddresses = Array.from({ length: 24 }, (_, index) => `nobody-${index}.test:1`);
  await world.start('a', { joinAddresses, discoveryIntervalMs: 500 });
  await world.simulation.advance(10_000);
  expect(world.view('a')).toBe('a');
  expect(warnings).toEqual([]);
  await world.stop();
});

test('overlapping searches for 12 lost members cause no listener leak warning', async () => {
  const names = 'abcdefghijklm';
  const world = new World();
  await world.of(names, { discoveryIntervalMs: 100, maxRetries: 20, retryDelayMs: 500 });
  const heal = world.network.isolate('a');
  await world.waitForEvent('a', 'dead m');
  await world.simulation.advance(3_000);
  heal();
  await world.agree(names);
  expect(warnings).toEqual([]);
  await world.stop();
});

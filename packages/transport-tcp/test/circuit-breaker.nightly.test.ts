import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { CircuitBreaker } from '../src/circuit-breaker.ts';

test('the circuit breaker stays open longer the longer an address has been unreachable, up to a maximum', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const breaker = new CircuitBreaker({ runtime, pauseMinMs: () => 200, pauseMaxMs: () => 3_500 });
  const pauses: number[] = [];
  const sinceMs = runtime.monotonicMs();
  for (let times = 1; times < 100; times += 1) {
    expect(breaker.trip('x', sinceMs)).toBe(times);
    const givenUpMs = runtime.monotonicMs();
    while (breaker.isOpen('x')) await simulation.advance(50);
    pauses.push(runtime.monotonicMs() - givenUpMs);
  }
  expect(pauses[0]).toBe(200);
  expect(pauses).toEqual(pauses.toSorted((a, b) => a - b));
  expect(pauses.at(-1)).toBe(3_500);
  breaker.trip('x', sinceMs);
  breaker.close('x');
  expect([breaker.isOpen('x'), breaker.has('x')]).toEqual([false, false]);
});

import { silentLogger } from '@actor/core';
import { Deadlines, ServedAsk, Serving } from '@actor/core/internal';
import { Simulation } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';

function open(): { sim: Simulation; requests: Serving } {
  const sim = new Simulation({ seed: 1 });
  const line = { queuedBytes: 0, answer() {}, end() {}, reject: () => undefined, started() {} };
  const requests = new Serving(line, { deadlines: new Deadlines(sim.runtime('a')), logger: silentLogger });
  return { sim, requests };
}

describe('incoming requests', () => {
  test('each incoming request expires at its own deadline, unless it was answered first', async () => {
    const { sim, requests } = open();
    const start = sim.nowMs;
    const ended: string[] = [];
    for (const [id, ms] of [50, 10, 30, 30, Infinity].entries()) {
      const ask = new ServedAsk(requests, {
        id,
        method: 'get',
        cause: undefined,
        deadlineMs: start + ms,
      });
      ask.onAbort = (reason) =>
        void ended.push(`${id} ${(reason as Error).name} ${Math.round(sim.nowMs - start)}`);
      requests.add(ask);
      if (id === 2) ask.resolve('in time');
    }
    await sim.advance(20);
    expect(ended).toEqual(['1 TimeoutError 10']);
    await sim.advance(100);
    expect(ended).toEqual(['1 TimeoutError 10', '3 TimeoutError 30', '0 TimeoutError 50']);
    expect(requests.size).toBe(1);
  });

  test('expiring one incoming request does not scan all the others', async () => {
    const { sim, requests } = open();
    const count = 4_000;
    let deadlineReads = 0;
    for (let id = 0; id < count; id += 1) {
      const ask = new ServedAsk(requests, { id, method: 'get', cause: undefined, deadlineMs: 0 });
      const deadlineMs = sim.nowMs + 1 + id;
      Object.defineProperty(ask, 'deadlineMs', { get: () => ((deadlineReads += 1), deadlineMs) });
      requests.add(ask);
    }
    await sim.advance(count + 1);
    expect(requests.size).toBe(0);
    expect(deadlineReads).toBeLessThan(100 * count);
  });
});

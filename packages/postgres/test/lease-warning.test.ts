import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test, vi } from 'vitest';

import { PostgresLeaseTable } from '../src/lease/lease-table.ts';

test('a new node warns of an unreachable leader only after it has had time to connect', async () => {
  const simulation = new Simulation();
  const warn = vi.fn<typeof silentLogger.warn>();
  const table = new PostgresLeaseTable({
    runtime: simulation.runtime('new'),
    logger: { ...silentLogger, warn },
    rows: {
      checkSupport: async () => ({ hasTable: true, detectsFailover: true, hiddenFunctions: [] }),
      list: async () => [],
      renew: async () => ({ term: 1, hearsLeader: false }),
    },
    replica: {},
    leadership: { markKey() {} },
    members: {},
    notifier: { heardNodes: [] },
    heartbeatTiming: { leadsForMs: 3_000, busyTimeoutMs: 5_000 },
  } as never);
  // The time in which the node waits for the database doesn't count.
  await simulation.advance(60_000);
  await table.sync();

  const warningCounts: number[] = [];
  for (let renewal = 0; renewal < 5; renewal += 1) {
    expect(await table.renew(1, 10_000)).toBe('failed');
    warningCounts.push(warn.mock.calls.length);
    await simulation.advance(2_000);
  }
  expect(warningCounts).toEqual([0, 0, 0, 1, 1]);
  expect(warn).toHaveBeenCalledWith({}, expect.stringContaining("can't reach the leader"));
});

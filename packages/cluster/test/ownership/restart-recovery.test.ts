import { expect, test } from 'vitest';
import type { Host, ProcessEndpoint } from '../../src/clustering/ownership/host.ts';
import { RestartRecovery } from '../../src/clustering/ownership/restart-recovery.ts';

const seat: ProcessEndpoint = { machine: 'm', host: '0.0.0.0', port: 1, process: 'new' };
const entry = (id: number, changes: Partial<Host>): Host => ({
  id,
  nodeId: 'a',
  incarnation: 1,
  origin: 'tcp://10.0.0.1:1',
  metadata: {},
  appVersion: '',
  knows: 2,
  kinds: [],
  ...changes,
});

/** Returns the ids of the hosts that a restarted node `a` removes, when only the port `taken` is in use. */
async function removedHosts(hosts: readonly Host[], taken?: number): Promise<readonly number[]> {
  const removed: number[] = [];
  const recovery = new RestartRecovery({
    table: { hosts: new Map(hosts.map((host) => [host.id, host])), types: new Map(), shards: () => [] },
    host: entry(9, { incarnation: 5, seat }),
    isFree: async ({ port }) => port !== taken,
    types: () => [],
    removeHost: async (id) => removed.push(id),
  });
  recovery.probeOtherIncarnations();
  recovery.probeOtherIncarnations();
  await new Promise(setImmediate);
  return removed;
}

test('a restarted node unregisters its previous process if that process’s port is no longer in use', async () => {
  const old = { ...seat, process: 'old' };
  // The second host has a higher incarnation, as it would if the clock had been set back.
  const hosts = [entry(1, { seat: old }), entry(2, { seat: { ...old, port: 7 }, incarnation: 6 })];
  expect(await removedHosts(hosts)).toEqual([1, 2]);
  expect(await removedHosts(hosts, 7)).toEqual([1]);
});

test('a failed removal of a dead process is retried after the next table change', async () => {
  const tried: number[] = [];
  const old = entry(1, { seat: { ...seat, process: 'old' } });
  const recovery = new RestartRecovery({
    table: { hosts: new Map([[1, old]]), types: new Map(), shards: () => [] },
    host: entry(9, { incarnation: 5, seat }),
    isFree: () => Promise.resolve(true),
    types: () => [],
    removeHost: (id) => {
      tried.push(id);
      return Promise.reject(new Error('there is no leader'));
    },
  });
  for (let change = 0; change < 2; change += 1) {
    recovery.probeOtherIncarnations();
    await new Promise(setImmediate);
  }
  expect(tried).toEqual([1, 1]);
});

test('a restarted node does not unregister a process that may still be alive', async () => {
  const old = { ...seat, process: 'old' };
  const hosts = [
    entry(1, { seat }),
    entry(2, { seat: { ...old, machine: 'other' } }),
    entry(3, { seat: old, nodeId: 'b' }),
    entry(4, { seat: old, origin: 'tcp://10.0.0.2:1' }),
    entry(5, {}),
  ];
  expect(await removedHosts(hosts)).toEqual([]);
});

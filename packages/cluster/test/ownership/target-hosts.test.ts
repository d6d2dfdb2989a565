import { expect, test } from 'vitest';
import type { Host } from '../../src/clustering/ownership/host.ts';
import { preferredForShard, targetHosts } from '../../src/clustering/ownership/target-hosts.ts';

const common = { nodeId: '', incarnation: 1, origin: '', metadata: {}, knows: 1, kinds: ['cart'] };
const version = (appVersion: string, cart: Record<string, number> = {}) => ({
  appVersion,
  formatVersions: { cart },
});
const [v1, v2] = [version('1'), version('2')];
const lines = { 'collection:lines': 2 };

// The hosts are listed in the order in which they have registered.
test.for<[string, (Partial<Host> & Pick<Host, 'appVersion'>)[], preferred: number[], capable: number[]]>([
  ['a deploy prefers the replaced node', [v1, v1, v2], [2], [0, 1, 2]],
  ['a rollback prefers no node', [v2, v2, v1], [0, 1, 2], [0, 1, 2]],
  ['an old node that restarts in a paused deploy is preferred too', [v1, v2, v1], [1, 2], [0, 1, 2]],
  ['older code gets no newer states', [{ ...v2, stateVersions: { cart: 2 } }, v1], [0], [0]],
  ['older code gets no newer runs', [version('2', { workflow: 3 }), version('1', { workflow: 2 })], [0], [0]],
  ['a rollback under a higher version gets the runs', [version('1', { workflow: 2 }), v2], [1], [0, 1]],
  [
    'one node shows that its version reads a collection',
    [version('1', lines), version('2', lines), v1],
    [1, 2],
    [0, 1, 2],
  ],
  [
    'the formats of another type do not count',
    [{ ...v2, formatVersions: { order: lines } }, v1],
    [0, 1],
    [0, 1],
  ],
  ['older code gets nothing from a release that announces no formats', [{ appVersion: '2' }, v1], [0], [0]],
])('%s', ([, hosts, preferred, capable]) => {
  const targets = targetHosts(
    'cart',
    hosts.map((host, id) => ({ ...common, ...host, id })),
  );
  expect(targets.preferred.map(({ id }) => id)).toEqual(preferred);
  expect(targets.capable.map(({ id }) => id)).toEqual(capable);
});

test.for<[string, owner: string | undefined, preferred: string[]]>([
  ['moves to its own version or a newer one', '2', ['2', '10']],
  ['moves to every version if its owner is the oldest', '1', ['1', '2', '10']],
  ['moves to the newest version if its owner is unknown', undefined, ['10']],
  ['moves to the newest version if its owner is newer still', '11', ['10']],
])("a workflow's shard %s", ([, owner, preferred]) => {
  const hostOf = (appVersion: string, id = 0) => ({ ...common, ...version(appVersion, { workflow: 1 }), id });
  const hosts = ['1', '2', '10'].map(hostOf);
  const targets = preferredForShard('cart', hosts, owner === undefined ? undefined : hostOf(owner));
  expect(targets.map(({ appVersion }) => appVersion)).toEqual(preferred);
});

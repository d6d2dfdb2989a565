import { describe, expect, test } from 'vitest';
import { encodeNode } from '../src/node-value.ts';
import { hosts, nodeOf, EtcdHarness } from './etcd-harness.ts';

const prefix = '/actor/shop/nodes/';
const calls = (harness: EtcdHarness, name: string): number =>
  harness.etcd.calls.filter((call) => call.endsWith(` ${name}`)).length;

function put(harness: EtcdHarness, nodeId: string, port = 1): void {
  harness.etcd.write(prefix + nodeId, encodeNode(nodeOf(nodeId, port)));
}

async function watching(harness: EtcdHarness) {
  put(harness, 'a');
  const discovery = harness.make('watcher');
  const watcher = harness.watch(discovery);
  await harness.simulation.advance(100);
  expect(watcher.seen).toEqual(['a:1']);
  return { discovery, watcher };
}

describe('a watch', () => {
  test('a watch yields when a node is added, changed or removed', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    put(harness, 'b');
    await harness.simulation.advance(10);
    put(harness, 'b', 2);
    await harness.simulation.advance(10);
    harness.etcd.delete(`${prefix}a`);
    await harness.simulation.advance(10);
    expect(watcher.seen).toEqual(['a:1', 'a:1,b:1', 'a:1,b:2', 'b:2']);
  });

  test('an interrupted watch resumes from its last revision without listing again', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    harness.etcd.breakWatches();
    put(harness, 'b');
    await harness.simulation.advance(1_000);
    expect(watcher.seen).toEqual(['a:1', 'a:1,b:1']);
    expect(calls(harness, 'list')).toBe(1);
  });

  test('an interrupted watch whose revision was compacted lists all nodes again', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    harness.etcd.breakWatches();
    put(harness, 'b');
    harness.etcd.delete(`${prefix}a`);
    put(harness, 'c');
    harness.etcd.compact();
    await harness.simulation.advance(1_000);
    expect(watcher.seen).toEqual(['a:1', 'b:1,c:1']);
    expect(calls(harness, 'list')).toBe(2);
  });

  test('after etcd loses its data, a watch lists again even if the revision has caught up', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    harness.etcd.loseData();
    for (let writes = 0; writes < 10; writes += 1) harness.etcd.write('/something/else', String(writes));
    put(harness, 'b');
    await harness.simulation.advance(1_000);
    expect(watcher.seen).toEqual(['a:1', 'b:1']);
  });

  test('after etcd loses its data, a watch reports new nodes although the revision is lower than before', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    put(harness, 'b');
    await harness.simulation.advance(10);
    harness.etcd.loseData();
    await harness.simulation.advance(1_000);
    expect(watcher.seen.at(-1)).toBe('');
    put(harness, 'c');
    await harness.simulation.advance(10);
    expect(watcher.seen.at(-1)).toBe('c:1');
  });

  test('a watch moves to another host when a different request finds its host unresponsive', async () => {
    const harness = new EtcdHarness();
    const { discovery, watcher } = await watching(harness);
    const [, current = ''] = /^(\S+) watch$/.exec(harness.etcd.calls.at(-1) ?? '') ?? [];
    harness.etcd.setMode('silent', current);
    await harness.simulation.settle(discovery.discover());
    put(harness, 'b');
    await harness.simulation.advance(1_000);
    expect(watcher.seen.at(-1)).toBe('a:1,b:1');
  });

  test('a watch survives an outage, warns once, and yields the latest state afterwards', async () => {
    const harness = new EtcdHarness();
    const { watcher } = await watching(harness);
    harness.etcd.setMode('down', ...hosts);
    await harness.simulation.advance(60_000);
    put(harness, 'b');
    harness.etcd.setMode('healthy', ...hosts);
    await harness.simulation.advance(10_000);
    expect(watcher.seen).toEqual(['a:1', 'a:1,b:1']);
    expect(harness.messages()).toEqual(['failed to watch etcd; retrying', 'watching etcd again']);
  });

  test('a watch is cancelled in etcd when its consumer stops iterating', async () => {
    const harness = new EtcdHarness();
    put(harness, 'a');
    const discovery = harness.make('watcher');
    const reading = (async () => {
      for await (const _ of discovery.watch()) break;
    })();
    await harness.simulation.settle(reading);
    expect(harness.etcd.watchers).toBe(0);
  });
});

describe('a request', () => {
  test('a request fails over to the next host, and later requests stay there', async () => {
    const harness = new EtcdHarness();
    const discovery = harness.make('a');
    await harness.simulation.settle(discovery.discover());
    const [first = ''] = (harness.etcd.calls.at(-1) ?? '').split(' ');
    harness.etcd.setMode('down', first);
    expect(await harness.simulation.settle(discovery.discover())).toEqual([]);
    const before = harness.etcd.calls.length;
    await harness.simulation.settle(discovery.discover());
    expect(harness.etcd.calls.slice(before)).toEqual([`${hosts.find((host) => host !== first)} list`]);
  });

  test('a request that times out on every host rejects with an error that lists the hosts', async () => {
    const harness = new EtcdHarness();
    const discovery = harness.make('a', { requestTimeoutMs: 1_000 });
    harness.etcd.setMode('silent', ...hosts);
    const startMs = harness.simulation.nowMs;
    const error = await harness.simulation.settle(discovery.discover().catch((each: unknown) => each));
    expect(error).toMatchObject({
      code: 'ACTOR_DISCOVERY_UNAVAILABLE',
      details: { operation: 'list', hosts, rounds: 3 },
      cause: { message: 'etcd did not respond within 1000 ms.' },
    });
    const tookMs = harness.simulation.nowMs - startMs;
    expect(tookMs).toBeGreaterThan(6_000);
    expect(tookMs).toBeLessThan(6_400);
  });

  test('start and discover reject with ACTOR_UNAUTHENTICATED without retries if etcd rejects the client', async () => {
    const harness = new EtcdHarness();
    harness.etcd.setMode('rejecting', ...hosts);
    const discovery = harness.make('a');
    for (const asked of [discovery.start(), discovery.discover()]) {
      const error = await harness.simulation.settle(asked.catch((each: unknown) => each));
      expect(error).toMatchObject({ code: 'ACTOR_UNAUTHENTICATED', retryable: false });
    }
    expect(harness.etcd.calls).toHaveLength(2);
  });

  test('a discovery that started during an outage discovers nodes once etcd is available', async () => {
    const harness = new EtcdHarness();
    harness.etcd.setMode('down', ...hosts);
    const discovery = harness.make('a');
    await harness.simulation.settle(discovery.start());
    expect(harness.messages()).toEqual(['etcd is unavailable; starting without it and retrying']);
    harness.etcd.setMode('healthy', ...hosts);
    expect(await harness.simulation.settle(discovery.discover())).toEqual([]);
  });
});

test('invalid entries are ignored, with one warning a minute that counts the suppressed ones', async () => {
  const harness = new EtcdHarness();
  put(harness, 'a');
  harness.etcd.write(`${prefix}evil`, '{"version":1,"nodeId":"a","address":"6.6.6.6:1"}');
  harness.etcd.write(`${prefix}note`, 'do not delete');
  const discovery = harness.make('b');
  const ask = () => harness.simulation.settle(discovery.discover());
  expect(await ask()).toEqual([nodeOf('a')]);
  await ask();
  expect(harness.log).toEqual([
    {
      message: 'ignoring an etcd entry that is not a valid node',
      fields: { key: `${prefix}evil`, why: "the entry's key does not match its nodeId", suppressed: 0 },
    },
  ]);
  await harness.simulation.advance(60_000);
  await ask();
  expect(harness.log[1]?.fields).toMatchObject({ suppressed: 3 });
  expect(harness.log).toHaveLength(2);
});

test('nodes in different namespaces do not see each other', async () => {
  const harness = new EtcdHarness();
  await harness.registered('a', { namespace: '/elsewhere' });
  await harness.registered('b');
  const found = await harness.simulation.settle(harness.make('c').discover());
  expect(found.map(({ nodeId }) => nodeId)).toEqual(['b']);
  expect(harness.etcd.keys).toEqual(['/actor/shop/nodes/b', '/elsewhere/shop/nodes/a']);
});

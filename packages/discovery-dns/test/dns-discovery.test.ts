import type { NodeInfo } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { byAddress, bySrv, type DiscoverySetup, setUpDiscovery, srv } from './scripted-resolver.ts';

const hosts = (nodes: readonly NodeInfo[]): string => nodes.map(({ address }) => address.host).join();

/** Starts a watch and records each yielded list as a string of hosts. */
function recordWatch({ discovery }: DiscoverySetup): {
  readonly seen: string[];
  readonly reading: Promise<void>;
} {
  const seen: string[] = [];
  const read = async (): Promise<void> => {
    for await (const nodes of discovery.watch()) seen.push(hosts(nodes));
  };
  return { seen, reading: read() };
}

async function stopAndExpectWatchEnd(
  { simulation, discovery }: DiscoverySetup,
  reading: Promise<void>,
): Promise<void> {
  const stoppedMs = simulation.nowMs;
  await discovery.stop();
  await simulation.settle(reading);
  expect(simulation.nowMs).toBe(stoppedMs);
}

describe('discover', () => {
  test('discover queries SRV records and returns the host and port of each', async () => {
    const { simulation, resolver, discovery } = setUpDiscovery();
    resolver.srvRecords = [srv('carts-1.carts', 8082), srv('carts-0.carts', 8081)];
    expect(await discovery.discover()).toEqual([
      { address: { host: 'carts-0.carts', port: 8081 } },
      { address: { host: 'carts-1.carts', port: 8082 } },
    ]);
    expect(resolver.queries).toEqual(['SRV _actor._tcp.carts']);
    expect(discovery.complete).toBe(false);
    await simulation.advance(60_000);
    expect(resolver.aborted).toBe(0);
  });

  test('discover queries both address families, or only the configured one', async () => {
    const both = setUpDiscovery(byAddress);
    both.resolver.v4 = [{ address: '10.0.0.1' }];
    both.resolver.v6 = [{ address: 'fd00::1' }];
    expect(hosts(await both.discovery.discover())).toBe('10.0.0.1,fd00::1');
    expect(both.resolver.queries).toEqual(['A carts', 'AAAA carts']);
    const one = setUpDiscovery({ ...byAddress, family: 6 });
    await one.discovery.discover();
    expect(one.resolver.queries).toEqual(['AAAA carts']);
  });

  test('discover resolves each SRV target once, using the configured servers', async () => {
    const { resolver, discovery } = setUpDiscovery({ ...bySrv, servers: ['127.0.0.1:8600'] });
    resolver.srvRecords = [srv('a.node.consul', 1), srv('a.node.consul', 2), srv('b.node.consul', 1)];
    resolver.hosts.set('a.node.consul', [{ address: '10.0.0.1' }]);
    resolver.hosts.set('b.node.consul', [{ address: 'fd00::2' }, { address: '0.0.0.0' }]);
    expect(await discovery.discover()).toEqual([
      { address: { host: '10.0.0.1', port: 1 } },
      { address: { host: '10.0.0.1', port: 2 } },
      { address: { host: 'fd00::2', port: 1 } },
    ]);
    expect(resolver.queries.toSorted()).toEqual([
      ...['A a.node.consul', 'A b.node.consul', 'AAAA a.node.consul', 'AAAA b.node.consul'],
      'SRV _actor._tcp.carts',
    ]);
  });

  test('an SRV target keeps its name if resolving it returns nothing, fails or times out', async () => {
    const { simulation, resolver, discovery, warnings } = setUpDiscovery({
      ...bySrv,
      servers: ['127.0.0.1:8600'],
      timeoutMs: 300,
    });
    resolver.srvRecords = ['known', 'unknown', 'failing', 'silent', 'also-known'].map((host) => srv(host, 1));
    for (const host of ['known', 'also-known']) resolver.hosts.set(host, [{ address: '10.0.0.1' }]);
    resolver.hosts.set('failing', new Error('SERVFAIL'));
    resolver.hosts.set('silent', undefined);
    expect(hosts(await simulation.settle(discovery.discover()))).toBe('10.0.0.1,failing,silent,unknown');
    expect(simulation.nowMs).toBe(300);
    expect(warnings).toHaveLength(1);
  });

  test('many SRV targets are resolved with limited concurrency, and stop cancels the rest', async () => {
    const { simulation, resolver, discovery } = setUpDiscovery({ ...bySrv, servers: ['127.0.0.1:8600'] });
    resolver.srvRecords = Array.from({ length: 500 }, (_, index) => srv(`node-${index}`, 1));
    resolver.v4 = undefined;
    const outcome = Promise.allSettled([discovery.discover()]);
    await simulation.advance(10);
    expect(resolver.queries.length).toBeLessThan(50);
    await discovery.stop();
    expect(await outcome).toMatchObject([{ reason: { code: 'ACTOR_NODE_STOPPED' } }]);
    await simulation.advance(60_000);
    expect(resolver.queries.length).toBeLessThan(50);
  });

  test('discover returns an empty list for a name that does not exist', async () => {
    expect(await setUpDiscovery(bySrv).discovery.discover()).toEqual([]);
    expect(await setUpDiscovery(byAddress).discovery.discover()).toEqual([]);
  });

  test('discover rejects with ACTOR_DISCOVERY_UNAVAILABLE and the cause when the query fails', async () => {
    const { resolver, discovery } = setUpDiscovery();
    const cause = new Error('SERVFAIL');
    resolver.srvRecords = cause;
    await expect(discovery.discover()).rejects.toMatchObject({
      code: 'ACTOR_DISCOVERY_UNAVAILABLE',
      retryable: true,
      details: { name: '_actor._tcp.carts' },
      cause,
    });
  });

  test('discover rejects with ACTOR_DISCOVERY_UNAVAILABLE after timeoutMs without a response', async () => {
    const { simulation, resolver, discovery } = setUpDiscovery({ ...bySrv, timeoutMs: 300 });
    resolver.srvRecords = undefined;
    const outcome = Promise.allSettled([discovery.discover()]);
    await simulation.advance(299);
    expect(resolver.aborted).toBe(0);
    await simulation.advance(1);
    expect(resolver.aborted).toBe(1);
    expect(await outcome).toMatchObject([{ reason: { code: 'ACTOR_DISCOVERY_UNAVAILABLE' } }]);
  });

  test('if the IPv6 query fails, discover returns the IPv4 addresses, or rejects if there are none', async () => {
    const { simulation, resolver, discovery, warnings } = setUpDiscovery(byAddress);
    resolver.v4 = [{ address: '10.0.0.1' }];
    resolver.v6 = undefined;
    expect(hosts(await simulation.settle(discovery.discover()))).toBe('10.0.0.1');
    expect(warnings).toMatchObject([{ fields: { name: 'carts' } }]);
    resolver.v4 = [];
    resolver.v6 = new Error('SERVFAIL');
    await expect(discovery.discover()).rejects.toMatchObject({ code: 'ACTOR_DISCOVERY_UNAVAILABLE' });
  });

  test('aborting the signal or calling stop rejects discover and cancels its query', async () => {
    const { simulation, resolver, discovery } = setUpDiscovery();
    resolver.srvRecords = undefined;
    const controller = new AbortController();
    const reason = new RangeError('enough');
    const outcomes = Promise.allSettled([
      discovery.discover({ signal: controller.signal }),
      discovery.discover(),
      discovery.discover({ signal: new AbortController().signal }),
    ]);
    controller.abort(reason);
    await discovery.stop();
    expect(await simulation.settle(outcomes)).toMatchObject([
      { status: 'rejected', reason },
      { status: 'rejected', reason: { code: 'ACTOR_NODE_STOPPED' } },
      { status: 'rejected', reason: { code: 'ACTOR_NODE_STOPPED' } },
    ]);
    expect(simulation.nowMs).toBe(0);
    expect(resolver.aborted).toBe(3);
    await expect(discovery.discover()).rejects.toMatchObject({ code: 'ACTOR_NODE_STOPPED' });
    expect(resolver.queries).toHaveLength(3);
  });

  test('invalid records cause a short warning at most once a minute', async () => {
    const { simulation, resolver, discovery, warnings } = setUpDiscovery();
    resolver.srvRecords = Array.from({ length: 20 }, (_, index) => srv(`${'a'.repeat(200)} ${index}`, 1));
    for (let round = 0; round < 5; round += 1) expect(await discovery.discover()).toEqual([]);
    expect(warnings).toHaveLength(1);
    expect(warnings[0]?.fields).toMatchObject({
      ignored: 20,
      examples: ['a'.repeat(100), 'a'.repeat(100), 'a'.repeat(100)],
      suppressed: 0,
    });
    await simulation.advance(60_000);
    await discovery.discover();
    expect(warnings[1]?.fields).toMatchObject({ suppressed: 4 });
  });

  test('discover truncates the list at 1,000 nodes and logs a warning', async () => {
    const { resolver, discovery, warnings } = setUpDiscovery();
    resolver.srvRecords = [srv('b', 1), ...Array.from({ length: 1_000 }, (_, at) => srv('a', at + 1))];
    expect(hosts(await discovery.discover())).toBe(Array(1_000).fill('a').join());
    expect(warnings).toMatchObject([{ fields: { cutOff: 1, recordsMax: 1_000 } }]);
  });
});

describe('watch', () => {
  test('watch yields when the set of nodes changes, but not when only the order or a priority changes', async () => {
    const setup = setUpDiscovery(bySrv, 100);
    const { simulation, resolver } = setup;
    resolver.srvRecords = [srv('a', 1), srv('b', 1)];
    const { seen, reading } = recordWatch(setup);
    await simulation.advance(300);
    resolver.srvRecords = [srv('b', 1), srv('a', 1, { priority: 5 })];
    await simulation.advance(300);
    expect(seen).toEqual(['a,b']);
    resolver.srvRecords = [srv('b', 1), srv('c', 1)];
    await simulation.advance(300);
    resolver.srvRecords = [];
    await simulation.advance(300);
    expect(seen).toEqual(['a,b', 'b,c', '']);
    await stopAndExpectWatchEnd(setup, reading);
  });

  test('watch polls every discoveryIntervalMs, with up to 25% jitter', async () => {
    const setup = setUpDiscovery();
    const { reading } = recordWatch(setup);
    await setup.simulation.advance(4_999);
    expect(setup.resolver.queries).toHaveLength(1);
    await setup.simulation.advance(1_252);
    expect(setup.resolver.queries).toHaveLength(2);
    await stopAndExpectWatchEnd(setup, reading);
  });

  test('watch does not poll before the TTL, capped at a minute, has expired', async () => {
    const setup = setUpDiscovery({ ...byAddress, family: 4 }, 1_000);
    const { simulation, resolver } = setup;
    resolver.v4 = [{ address: '10.0.0.1', ttlMs: 10_000 }];
    const { reading } = recordWatch(setup);
    await simulation.advance(9_999);
    expect(resolver.queries).toHaveLength(1);
    resolver.v4 = [{ address: '10.0.0.1', ttlMs: 86_400_000 }];
    await simulation.advance(2_502);
    expect(resolver.queries).toHaveLength(2);
    await simulation.advance(57_000);
    expect(resolver.queries).toHaveLength(2);
    await simulation.advance(18_001);
    expect(resolver.queries).toHaveLength(3);
    await stopAndExpectWatchEnd(setup, reading);
  });

  test('during an outage, watch yields nothing, backs off, and warns once a minute', async () => {
    const setup = setUpDiscovery(bySrv, 10_000);
    const { simulation, resolver, warnings } = setup;
    resolver.srvRecords = [srv('a', 1)];
    const { seen, reading } = recordWatch(setup);
    await simulation.advance(10);
    resolver.srvRecords = new Error('SERVFAIL');
    const times: number[] = [];
    for (let known = 1; simulation.nowMs < 300_000;) {
      await simulation.advance(100);
      if (resolver.queries.length > known) times.push(simulation.nowMs);
      known = resolver.queries.length;
    }
    const pauses = times.slice(1).map((time, index) => time - (times[index] ?? 0));
    for (const [index, pauseMs] of pauses.entries()) {
      const leastMs = [10_000, 20_000, 40_000][index] ?? 60_000;
      expect(pauseMs).toBeGreaterThanOrEqual(leastMs - 100);
      expect(pauseMs).toBeLessThanOrEqual(leastMs * 1.25 + 100);
    }
    // The second and third failure are within a minute of the first.
    expect(warnings).toHaveLength(times.length - 2);

    resolver.srvRecords = [srv('a', 1)];
    await simulation.advance(75_000);
    resolver.srvRecords = [srv('a', 1), srv('b', 1)];
    await simulation.advance(12_600);
    expect(seen).toEqual(['a', 'a,b']);
    await stopAndExpectWatchEnd(setup, reading);
  });

  test('watch ends immediately if its signal aborts while the consumer is handling a result', async () => {
    const { simulation, resolver, discovery } = setUpDiscovery();
    resolver.srvRecords = [srv('a', 1)];
    const controller = new AbortController();
    for await (const nodes of discovery.watch({ signal: controller.signal })) {
      expect(hosts(nodes)).toBe('a');
      controller.abort();
    }
    expect(simulation.nowMs).toBe(0);
  });

  test('watch never polls more often than discoveryIntervalMs, even if that exceeds the longest backoff', async () => {
    const setup = setUpDiscovery(bySrv, 100_000);
    setup.resolver.srvRecords = new Error('SERVFAIL');
    const { reading } = recordWatch(setup);
    await setup.simulation.advance(1_000_000);
    expect(setup.resolver.queries.length).toBeLessThanOrEqual(10);
    expect(setup.resolver.queries.length).toBeGreaterThanOrEqual(8);
    await stopAndExpectWatchEnd(setup, reading);
  });
});

test('register and deregister send no query and change no records', async () => {
  const { resolver, discovery } = setUpDiscovery();
  await discovery.register();
  await discovery.deregister();
  expect(resolver.queries).toEqual([]);
  expect(await discovery.discover()).toEqual([]);
});

// Tests that a member is reachable under any of its host names, and that a send to a non-member advises
// joining it.

import {
  actor,
  type ActorRef,
  ask,
  type DeadLetter,
  message,
  protocol,
  type Runtime,
  tell,
} from '@actor/core';
import { pause, type TransportFactory } from '@actor/core/plugin';
import { memory } from '@actor/transport-memory';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterManager } from '../../src/index.ts';
import { msgpack } from '../../src/codec/msgpack.ts';
import { LogRecorder, World } from '../world.ts';

const Box = protocol('box', {
  put: tell<number>(),
  list: ask<void, number[]>(),
  listAt: ask<ActorRef, number[]>(),
  stop: tell<void>(),
});
const box = actor(Box, {
  state: () => ({ items: [] as number[] }),
  on: {
    put: (ctx, item) => void ctx.state.items.push(item),
    list: (ctx) => [...ctx.state.items],
    listAt: (_ctx, ref): Promise<number[]> => ref.as(Box).ask.list(),
    stop: (ctx) => ctx.stop(),
  },
});

let world: World;
let log: LogRecorder;
let dns: Record<string, readonly string[] | 'hangs'>;
let lookups: string[];
beforeEach(() => {
  [world, log, lookups] = [new World(), new LogRecorder(), []];
  dns = { 'a.example': ['10.0.0.1'], 'b.example': ['10.0.0.2'] };
});
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

/** Starts a node with `tcp://` addresses on the simulated network, with a DNS that answers after 5 ms. */
async function startNode(
  name: string,
  host: string,
  port: number,
  names = () => dns,
): Promise<ClusterManager> {
  const runtime: Runtime = world.runtime(name);
  runtime.lookupHost = async (hostName) => {
    lookups.push(hostName);
    await pause(runtime, 5);
    const ips = names()[hostName];
    if (ips === undefined) throw new Error(`ENOTFOUND ${hostName}`);
    return ips === 'hangs' ? new Promise(() => {}) : ips;
  };
  const transport: TransportFactory = (context) =>
    Object.assign(memory({ fabric: world.fabric })(context), { kind: 'tcp' });
  const node = await world.start(name, {
    host,
    port,
    transport,
    runtime,
    joinAddresses: [],
    logger: log.logger,
  });
  node.registerActor(box, { name: 'box' });
  return node;
}

async function startPair(
  hosts = ['10.0.0.1', '10.0.0.2'],
  ports = [1, 1],
): Promise<[ClusterManager, ClusterManager]> {
  const a = await startNode('a', hosts[0] ?? '', ports[0] ?? 1);
  const b = await startNode('b', hosts[1] ?? '', ports[1] ?? 1);
  await settle(b.join(a.address));
  await world.agree('ab');
  return [a, b];
}

function deadLettersOf(node: ClusterManager): DeadLetter[] {
  const letters: DeadLetter[] = [];
  void (async () => {
    for await (const letter of node.system.deadLetters()) letters.push(letter);
  })();
  return letters;
}

describe.each([
  ['localhost for 127.0.0.1', ['127.0.0.1', '127.0.0.1'], [1, 2], ['localhost:1', 'LOCALHOST:2']],
  ['an IP address for localhost', ['localhost', 'localhost'], [1, 2], ['127.0.0.1:1', '[::1]:2']],
  ['a DNS name for an IP address', ['10.0.0.1', '10.0.0.2'], [1, 1], ['a.example:1', 'b.example:1']],
  ['an IP address for a DNS name', ['a.example', 'b.example'], [1, 1], ['10.0.0.1:1', '10.0.0.2:1']],
])('%s', (_, hosts, ports, names) => {
  describe.each([
    ['from the joining node', 'b', 'a'],
    ['to the joining node', 'a', 'b'],
    ['to the node itself', 'a', 'a'],
  ])('%s', (_how, from, to) => {
    const address = `tcp://${names[to === 'a' ? 0 : 1]}/box`;
    beforeEach(async () => void (await startPair(hosts, ports)));

    test('sends, tells and asks to an alternative host name of a member arrive in order', async () => {
      const ref = world.node(from).ref(Box, address);
      const sent = world.node(from).send(address, message('put', 1));
      expect(ref.tell.put(2)).toBe('accepted');
      expect(await settle(ref.ask.list())).toEqual([1, 2]);
      expect(await sent).toBe('accepted');
      expect(await settle(world.node(to).ref(Box, 'box').ask.list())).toEqual([1, 2]);
    });

    test('a watch through an alternative host name reports termination, unless it was cancelled', async () => {
      const { system } = world.node(from);
      const ref = system.ref(Box, address);
      const ended: string[] = [];
      const watcher = actor(protocol('watcher', {}), {
        on: {},
        onStart: (ctx) => ctx.watch(ref),
        onTerminated: (_ctx, gone) => void ended.push(gone.address),
      });
      system.spawn(watcher);
      system.watch(ref, () => ended.push('cancelled immediately'))();
      const unwatch = system.watch(ref, () => ended.push('cancelled later'));
      await world.simulation.advance(100);
      unwatch();
      expect(ended).toEqual([]);
      ref.tell.stop();
      await world.simulation.advance(100);
      expect(ended).toEqual([address]);
    });

    test('a ref with an alternative host name can be used in a payload', async () => {
      const [sender, other] = [world.node(from), world.node(from === 'a' ? 'b' : 'a')];
      world.node(to).registerActor(box, { name: 'box-2' }).tell.put(7);
      const ref = sender.ref(Box, `${address}-2`);
      expect(await settle(sender.ref(Box, `${other.address}/box`).ask.listAt(ref))).toEqual([7]);
    });
  });
});

test('a ref reaches its actor from a node that cannot resolve the ref’s host name', async () => {
  const [a, b] = await startPair();
  const c = await startNode('c', '10.0.0.3', 1, () => ({}));
  await settle(c.join(a.address));
  await world.agree('abc');
  const ref = b.ref(Box, 'tcp://a.example:1/box');
  ref.tell.put(7);
  await world.simulation.advance(100);
  expect(await settle(b.ref(Box, `${c.address}/box`).ask.listAt(ref))).toEqual([7]);
});

test('stop() delivers a message that is waiting for a DNS lookup', async () => {
  const [a, b] = await startPair();
  b.ref(Box, 'tcp://a.example:1/box').tell.put(1);
  await settle(b.stop());
  expect(await settle(a.ref(Box, 'box').ask.list())).toEqual([1]);
});

test('a host name is looked up once, and still reaches its member while DNS is down', async () => {
  const [a] = await startPair();
  const send = (): Promise<string> => settle(a.send('tcp://b.example:1/box', message('put', 1)));
  expect([await send(), await send(), lookups]).toEqual(['accepted', 'accepted', ['b.example']]);
  dns = {};
  for (const ms of [11_000, 100]) {
    await world.simulation.advance(ms);
    expect(await send()).toBe('accepted');
  }
});

test('a host name that did not resolve is looked up again after a node joins', async () => {
  const [a] = await startPair();
  const send = (): Promise<string> => settle(a.send('tcp://c.example:1/box', message('put', 1)));
  expect(await send()).toBe('no-route');
  dns['c.example'] = ['10.0.0.3'];
  await settle(a.join((await startNode('c', '10.0.0.3', 1)).address));
  expect(await send()).toBe('accepted');
});

test.each([
  ['a name with the addresses of two members', ['10.0.0.1', '10.0.0.2']],
  ['a name of another machine', ['10.0.0.9']],
  ['a name whose lookup hangs', 'hangs'],
] as const)('a send to %s has no route', async (_, ips) => {
  const [a] = await startPair();
  dns['x.example'] = ips;
  const letters = deadLettersOf(a);
  const expiring = a.ref(Box, 'tcp://x.example:1/box').ask.list(undefined, { timeoutMs: 1 });
  const sent = a.send('tcp://x.example:1/box', message('put', 1));
  await expect(settle(expiring)).rejects.toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
  expect(await settle(sent)).toBe('no-route');
  expect(letters.map(({ reason }) => reason)).toEqual(['expired', 'no-route']);
});

test('at most 10,000 messages wait for a DNS lookup', async () => {
  const [a] = await startPair();
  const ref = a.ref(Box, 'tcp://x.example:1/box');
  const results = Array.from({ length: 10_001 }, () => ref.tell.put(1));
  expect(results.slice(-2)).toEqual(['accepted', 'rejected']);
});

test('a tell to a member that has left fails immediately, without a DNS lookup or a warning', async () => {
  const [a, b] = await startPair(['a.example', 'b.example']);
  await settle(b.stop());
  await world.agree('a');
  expect(a.ref(Box, 'tcp://b.example:1/box').tell.put(1)).toBe('no-route');
  expect([lookups, log.at('warn')]).toEqual([[], []]);
});

test('messages to a node that is not a member fail with advice to join it, and succeed after the join', async () => {
  const a = await startNode('a', '10.0.0.1', 1);
  await startNode('b', '10.0.0.2', 2);
  const letters = deadLettersOf(a);
  const address = 'tcp://10.0.0.2:2/box';
  const advice = expect.stringMatching(
    /No member of the cluster is at .* await cluster\.join\('10\.0\.0\.2:2'\)/,
  );
  expect(await a.send(address, message('put', 1))).toBe('no-route');
  expect(a.ref(Box, address).tell.put(2)).toBe('no-route');
  await expect(a.ref(Box, address).ask.list()).rejects.toMatchObject({
    code: 'ACTOR_NO_ROUTE',
    message: advice,
  });
  await world.simulation.advance(1);
  expect(letters.map(({ detail }) => detail)).toEqual([advice, advice, advice]);
  expect(log.at('warn')).toEqual([advice]);

  await settle(a.join('10.0.0.2:2'));
  expect(await a.send(address, message('put', 3))).toBe('accepted');
  expect(await settle(a.ref(Box, address).ask.list())).toEqual([3]);
});

test.each([['10.0.0.1:1'], [{ host: '10.0.0.1', port: 1 }], [['10.0.0.9:1', 'tcp://10.0.0.1:1']]])(
  'join() accepts %j',
  async (addresses) => {
    await startNode('a', '10.0.0.1', 1);
    const b = await startNode('b', '10.0.0.2', 1);
    await settle(b.join(addresses));
    expect(b.members().map(({ nodeId }) => nodeId)).toEqual(['a', 'b']);
  },
);

describe('a host name whose DNS record changes', () => {
  const address = 'tcp://b.example:1/box';
  const itemsAt = async (node: ClusterManager): Promise<number[]> => {
    await world.simulation.advance(100);
    return settle(node.ref(Box, 'box').ask.list());
  };
  async function addNode(to: ClusterManager, name: string, host: string, port = 1): Promise<ClusterManager> {
    const node = await startNode(name, host, port);
    await settle(node.join(to.address));
    await world.simulation.advance(100);
    return node;
  }

  test.each([
    ['the new IP address', ['10.0.0.3'], [1, 2, 3]],
    ['no member while DNS is down', undefined, []],
  ])('a host name routes to %s after another member takes its old IP address', async (_, ips, delivered) => {
    const [a, old] = await startPair();
    const ref = a.ref(Box, address);
    await settle(ref.ask.list());
    await settle(old.stop());
    dns = ips === undefined ? {} : { 'b.example': ips };
    const [b, c] = [await addNode(a, 'b', '10.0.0.3'), await addNode(a, 'c', '10.0.0.2')];
    ref.tell.put(1);
    a.ref(Box, address).tell.put(2);
    await world.simulation.advance(100);
    ref.tell.put(3);
    expect([await itemsAt(b), await itemsAt(c)]).toEqual([delivered, []]);
  });

  test.each([
    ['another member', 'b.example'],
    ['this node', 'a.example'],
  ])('an existing ref to %s follows a DNS change, and its watch can still be cancelled', async (_, host) => {
    const [a, b] = await startPair();
    const c = await addNode(a, 'c', '10.0.0.3');
    const ref = a.ref(Box, `tcp://${host}:1/box`);
    const ended: string[] = [];
    const unwatchEarly = a.system.watch(ref, () => ended.push('watched during the lookup'));
    await settle(ref.ask.list());
    const unwatchLate = a.system.watch(ref, () => ended.push('watched after the lookup'));
    dns[host] = ['10.0.0.3'];
    await world.simulation.advance(10_000);
    ref.tell.put(1);
    expect(await itemsAt(c)).toEqual([1]);
    unwatchEarly();
    unwatchLate();
    for (const node of [a, b]) node.ref(Box, 'box').tell.stop();
    await world.simulation.advance(100);
    expect(ended).toEqual([]);
  });

  test('a host name in use is refreshed in the background without delaying messages', async () => {
    const [a] = await startPair();
    const ref = a.ref(Box, address);
    await settle(ref.ask.list());
    dns['b.example'] = 'hangs';
    for (let round = 0; round < 2; round += 1) {
      await world.simulation.advance(7_500);
      expect(await settle(ref.ask.list(undefined, { timeoutMs: 500 }))).toEqual([]);
    }
    expect(lookups).toHaveLength(3);
  });

  test.each([
    ['localhost', '127.0.0.1', 'c', 0],
    ['b.example', '10.0.0.2', 'b', 0],
    ['b.example', '10.0.0.2', 'c', 60_000],
  ])(
    'after node b stops, its host name %s resolves to %s and reaches the new node %s there, %i ms later',
    async (name, ip, next, ms) => {
      const [a, old] = await startPair(['10.0.0.1', name]);
      // Two incarnations of a node can't start in the same millisecond.
      await world.simulation.advance(100);
      await settle(old.stop());
      const node = await addNode(a, next, ip);
      await world.simulation.advance(ms);
      a.ref(Box, `tcp://${name}:1/box`).tell.put(1);
      expect(await itemsAt(node)).toEqual([1]);
    },
  );
});

test('a stored ref keeps its DNS name', async () => {
  const [a] = await startPair();
  const ref = a.ref(Box, 'tcp://b.example:1/box');
  await settle(ref.ask.list());
  const stored = msgpack().encode({ ref });
  expect(new TextDecoder().decode(stored)).toContain('tcp://b.example:1/box');
});

test.each([
  ['fails', undefined, 'ENOTFOUND x.example'],
  ['hangs', 'hangs', 'no answer within 2000 ms'],
] as const)(
  'if a DNS lookup %s, the dead letter of the waiting tell reports the host name and the cause',
  async (_, answer, cause) => {
    const [a] = await startPair();
    if (answer !== undefined) dns['x.example'] = answer;
    const letters = deadLettersOf(a);
    a.ref(Box, 'tcp://x.example:1/box').tell.put(1);
    await world.simulation.advance(2_100);
    expect(letters.map(({ detail }) => detail)).toEqual([
      expect.stringContaining(`The DNS lookup of x.example failed (${cause}).`),
    ]);
  },
);

test('join() without a usable address explains what to pass', async () => {
  const a = await startNode('a', '10.0.0.1', 1);
  await expect(settle(a.join([]))).rejects.toThrow(
    'the list of addresses is empty. Pass the address of a member',
  );
  await expect(a.join(undefined as never)).rejects.toThrow("must be an address such as 'localhost:8081'");
  await expect(settle(a.join(a.address))).rejects.toThrow('the only address is that of this node');
});

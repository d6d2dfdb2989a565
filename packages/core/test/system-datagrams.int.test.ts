import dns from 'node:dns';

import { afterEach, describe, expect, test, vi } from 'vitest';

import { type DatagramPort, systemDatagrams } from '../src/plugin/index.ts';
import { type NodeAddress } from '../src/index.ts';

const open: DatagramPort[] = [];
const bind = async (host: string, port = 0): Promise<DatagramPort> => {
  const bound = await systemDatagrams().bind({ host, port });
  open.push(bound);
  return bound;
};
/** Resends a datagram until it arrives, because datagrams can be lost even on loopback. */
async function exchange(
  from: DatagramPort,
  to: Pick<DatagramPort, 'address' | 'receive'>,
  bytes: Uint8Array,
): Promise<NodeAddress> {
  return new Promise((resolve, reject) => {
    let tries = 0;
    const stop = to.receive((sender, got) => {
      if (Buffer.compare(got, bytes) !== 0) return;
      clearInterval(repeat);
      stop();
      resolve(sender);
    });
    const send = (): void => {
      from.send(to.address(), bytes);
      if ((tries += 1) > 1_000) reject(new Error('no datagram arrived'));
    };
    const repeat = setInterval(send, 5);
    send();
  });
}
/** Replaces the system's resolver, so that no DNS query leaves this machine. */
function mockDns(known: Readonly<Record<string, readonly string[]>>): () => string[] {
  const asked: string[] = [];
  const answer = (host: string, { family }: dns.LookupAllOptions, callback: Callback): void => {
    asked.push(host);
    const all = (known[host] ?? []).map((address) => ({ address, family: address.includes(':') ? 6 : 4 }));
    const found = all.filter((each) => family === 0 || each.family === family);
    const error = Object.assign(new Error(`getaddrinfo ENOTFOUND ${host}`), { code: 'ENOTFOUND' });
    process.nextTick(callback, found.length > 0 ? null : error, found);
  };
  vi.spyOn(dns, 'lookup').mockImplementation(answer as unknown as typeof dns.lookup);
  return () => asked;
}
type Callback = (error: Error | null, found: readonly dns.LookupAddress[]) => void;

afterEach(async () => {
  vi.restoreAllMocks();
  for (const port of open.splice(0)) await port.close();
});

describe('UDP datagrams', () => {
  test("a datagram arrives intact, with its sender's address", async () => {
    const [a, b] = [await bind('127.0.0.1'), await bind('127.0.0.1')];
    expect(a.address().port).toBeGreaterThan(0);
    const sender = await exchange(a, b, new Uint8Array(1_400).fill(7));
    expect(sender).toEqual(a.address());
    await exchange(b, a, new Uint8Array(0));
  });

  test.each(['::1', 'localhost'])('a datagram socket can be bound to %s', async (host) => {
    const [a, b] = [await bind(host), await bind(host)];
    await exchange(a, b, Uint8Array.of(1, 2, 3));
    expect(a.address().host).toBe(host);
  });

  test('sending an undeliverable datagram never throws, and local errors are reported to onError', async () => {
    mockDns({ '127.0.0.1': ['127.0.0.1'] });
    const a = await bind('127.0.0.1');
    const gone = await bind('127.0.0.1');
    const nowhere = gone.address();
    await gone.close();
    const reported = new Map<string, Error>();
    a.onError?.((error, to) => reported.set(`${to?.host} ${to?.port}`, error));
    a.send(nowhere, Uint8Array.of(1));
    a.send({ host: '::1', port: 9 }, Uint8Array.of(1));
    a.send({ host: 'no-such-host.invalid', port: 9 }, Uint8Array.of(1));
    a.send({ host: '127.0.0.1', port: 99_999 }, Uint8Array.of(1));
    a.send({ ...nowhere, port: 9 }, new Uint8Array(100_000));
    const b = await bind('127.0.0.1');
    await exchange(a, b, Uint8Array.of(2));
    expect([...reported.keys()].toSorted()).toEqual([
      '127.0.0.1 9',
      '127.0.0.1 99999',
      '::1 9',
      'no-such-host.invalid 9',
    ]);
  });

  test('a socket on :: exchanges datagrams with IPv4 and IPv6 peers, and reports IPv4 senders in dotted form', async () => {
    const both = await bind('::');
    const [four, six] = [await bind('127.0.0.1'), await bind('::1')];
    const { port } = both.address();
    expect(await exchange(both, four, Uint8Array.of(4))).toEqual({ host: '127.0.0.1', port });
    expect(await exchange(both, six, Uint8Array.of(6))).toEqual({ host: '::1', port });
    const atFour = { address: () => ({ host: '127.0.0.1', port }), receive: both.receive.bind(both) };
    expect(await exchange(four, atFour, Uint8Array.of(5))).toEqual(four.address());
  });

  test('a datagram reaches a dual-stack host name on whichever family it listens on', async () => {
    const both = await bind('::');
    const [four, six] = [await bind('127.0.0.1'), await bind('::1')];
    mockDns({ twofold: ['::1', '127.0.0.1'] });
    for (const peer of [four, six]) {
      const named = {
        address: () => ({ ...peer.address(), host: 'twofold' }),
        receive: peer.receive.bind(peer),
      };
      await exchange(both, named, Uint8Array.of(1));
    }
  });

  test('host names are resolved only occasionally, and IP addresses never', async () => {
    const asked = mockDns({ '127.0.0.1': ['127.0.0.1'], node: ['127.0.0.1'] });
    const [a, b] = [await bind('127.0.0.1'), await bind('127.0.0.1')];
    const before = asked().length;
    const named = { address: () => ({ ...b.address(), host: 'node' }), receive: b.receive.bind(b) };
    for (let count = 0; count < 20; count += 1) {
      await exchange(a, b, Uint8Array.of(count));
      await exchange(a, named, Uint8Array.of(count));
    }
    const lookups = asked().slice(before);
    expect(new Set(lookups)).toEqual(new Set(['node']));
    // The limit allows for a few refreshes, because a slow machine takes seconds for this loop.
    expect(lookups.length).toBeLessThan(5);
  });

  test('binding a datagram socket fails for an address that is in use or not local', async () => {
    const a = await bind('127.0.0.1');
    await expect(bind('127.0.0.1', a.address().port)).rejects.toMatchObject({ code: 'ACTOR_BIND_FAILED' });
    await expect(bind('203.0.113.1')).rejects.toMatchObject({ code: 'ACTOR_BIND_FAILED' });
  });

  test('a datagram socket can be closed twice, and ignores later sends', async () => {
    const a = await bind('127.0.0.1');
    await a.close();
    await a.close();
    a.send({ host: '127.0.0.1', port: 9 }, Uint8Array.of(1));
  });
});

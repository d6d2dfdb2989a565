// Tests how Node's resolver (c-ares) handles valid responses, silence and garbage from a real name server.

import { systemRuntime, silentLogger } from '@actor/core';
import { realTime } from '@actor/core/testkit';
import { beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { dns, type DnsDiscovery, type DnsOptions } from '../src/index.ts';
import { NodeResolver } from '../src/node-resolver.ts';
import { NameServer } from './name-server.int.ts';
import { timing } from './scripted-resolver.ts';

const runtime = systemRuntime();
const time = realTime(runtime);
const never = new AbortController().signal;

let server: NameServer;
beforeEach(async () => {
  const opened = await NameServer.open();
  server = opened;
  return () => opened.close();
});

const createResolver = (timeoutMs = 60_000): NodeResolver =>
  new NodeResolver({ servers: [server.address], timeoutMs });

function discovery(options: DnsOptions): DnsDiscovery {
  const made = dns({ servers: [server.address], ...options })({ runtime, logger: silentLogger, timing });
  onTestFinished(() => made.stop());
  return made;
}

describe('records', () => {
  test('an SRV query returns the target, port, priority and weight', async () => {
    const record = { target: 'carts-0.carts', port: 8081, priority: 1, weight: 2 };
    server.set('_actor._tcp.carts', 'SRV', [record]);
    expect(await createResolver().srv('_actor._tcp.carts', { signal: never })).toEqual([record]);
  });

  test('A and AAAA queries return the addresses with their TTLs', async () => {
    server.set('carts', 'A', ['10.0.0.1', '10.0.0.2'], 5);
    server.set('carts', 'AAAA', ['fd00::1'], 30);
    expect(await createResolver().addresses('carts', 4, { signal: never })).toEqual([
      { address: '10.0.0.1', ttlMs: 5_000 },
      { address: '10.0.0.2', ttlMs: 5_000 },
    ]);
    expect(await createResolver().addresses('carts', 6, { signal: never })).toEqual([
      { address: 'fd00::1', ttlMs: 30_000 },
    ]);
  });

  test('a CNAME alias is followed', async () => {
    server.set('alias', 'CNAME', ['carts'], 9);
    server.set('carts', 'A', ['10.0.0.1'], 9);
    const records = await createResolver().addresses('alias', 4, { signal: never });
    expect(records.map(({ address }) => address)).toEqual(['10.0.0.1']);
  });

  test('a name that does not exist or has only other record types gives an empty list', async () => {
    server.set('carts', 'A', ['10.0.0.1']);
    expect(await createResolver().srv('nowhere', { signal: never })).toEqual([]);
    expect(await createResolver().srv('carts', { signal: never })).toEqual([]);
    expect(await createResolver().addresses('nowhere', 4, { signal: never })).toEqual([]);
    expect(await createResolver().addresses('carts', 6, { signal: never })).toEqual([]);
  });

  test('a response too long for UDP is fetched over TCP, and the connection is then closed', async () => {
    const addresses = Array.from({ length: 900 }, (_, index) => `10.0.${index >> 8}.${index & 255}`);
    server.set('carts', 'A', addresses);
    const found = await discovery({ type: 'address', name: 'carts', port: 1, family: 4 }).discover();
    expect(found.map(({ address }) => address.host).toSorted()).toEqual(addresses.toSorted());
    expect(server.queryCounts).toEqual({ udp: 1, tcp: 1 });
    await time.eventually(() => server.connections === 0, 'the connection is closed');
  });

  test('invalid records are dropped, and the valid ones are returned', async () => {
    const srv = (target: string, port: number) => ({ target, port, priority: 0, weight: 0 });
    server.set('carts', 'SRV', [
      srv('evil\0\n.example', 1),
      srv('a b;c/d', 1),
      srv('carts-0.carts', 0),
      srv('2130706433', 1),
      srv('carts-1.carts', 8081),
    ]);
    server.set('carts', 'A', ['0.0.0.0', '10.0.0.1', '255.255.255.255']);
    const hosts = async (options: DnsOptions) =>
      (await discovery(options).discover()).map(({ address }) => address.host);
    expect(await hosts({ type: 'srv', name: 'carts' })).toEqual(['carts-1.carts']);
    expect(await hosts({ type: 'address', name: 'carts', port: 1 })).toEqual(['10.0.0.1']);
  });
});

describe('name servers', () => {
  test.each([
    ['SERVFAIL', 'ESERVFAIL'],
    ['REFUSED', 'EREFUSED'],
    ['garbage', 'EBADRESP'],
  ] as const)(
    'a name server in mode %s makes discover reject with ACTOR_DISCOVERY_UNAVAILABLE',
    async (mode, code) => {
      server.mode = mode;
      await expect(discovery({ type: 'srv', name: 'carts' }).discover()).rejects.toMatchObject({
        code: 'ACTOR_DISCOVERY_UNAVAILABLE',
        cause: { code },
      });
    },
  );

  test('a silent name server is queried twice before the query fails', async () => {
    server.mode = 'silent';
    await expect(createResolver(1_000).srv('carts', { signal: never })).rejects.toMatchObject({
      code: 'ETIMEOUT',
    });
    await expect.poll(() => server.queryCounts.udp).toBe(2);
  });

  test('the next name server is queried when the first fails or is silent', async () => {
    const other = await NameServer.open();
    onTestFinished(() => other.close());
    other.set('carts', 'A', ['10.0.0.1']);
    for (const mode of ['SERVFAIL', 'REFUSED', 'garbage', 'silent'] as const) {
      server.mode = mode;
      const servers = [server.address, other.address];
      const found = await discovery({
        type: 'address',
        name: 'carts',
        port: 1,
        family: 4,
        servers,
      }).discover();
      expect(found).toEqual([{ address: { host: '10.0.0.1', port: 1 } }]);
    }
  });

  test("an aborted query rejects immediately with the signal's reason", async () => {
    server.mode = 'silent';
    const controller = new AbortController();
    const reason = new RangeError('enough');
    const asked = createResolver(60_000).srv('carts', { signal: controller.signal });
    const outcome = Promise.allSettled([asked]);
    await time.eventually(() => server.queryCounts.udp === 1, 'the query arrives');
    controller.abort(reason);
    expect(await outcome).toEqual([{ status: 'rejected', reason }]);
    await expect(createResolver().srv('carts', { signal: controller.signal })).rejects.toBe(reason);
    expect(server.queryCounts.udp).toBe(1);
  });
});

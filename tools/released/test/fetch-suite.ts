// Tests the fetch client of a release against the current gateway, and the current fetch client against that release's gateway.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { FetchClientOptions } from '@actor/client/fetch';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { z } from 'zod';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

type Packages = typeof current;

const protocolsOf = ({ core: { ask, protocol, refusals, tell, view } }: Packages) => ({
  Wallet: protocol('wallet', {
    pay: ask(z.number(), z.number(), refusals({ tooLarge: z.object({ max: z.bigint() }) })),
    tip: tell(z.number()),
    stamp: ask(z.date(), z.object({ by: z.string(), at: z.date() })),
    paid: view(undefined, z.number()),
    reset: ask(),
  }),
  Order: protocol('order', { run: ask(z.string(), z.string()) }),
});
type Protocols = ReturnType<typeof protocolsOf>;

/** Starts a node with a gateway. A token is the name of a user, and only `expired` is rejected. */
async function startGateway(packages: Packages) {
  const { durable, memoryStateStore, refuse, silentLogger } = packages.core;
  const { memory, memoryFabric } = packages.transportMemory;
  const { Wallet, Order } = protocolsOf(packages);
  const cluster = new packages.cluster.ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
  });
  const wallet = durable(Wallet, {
    state: () => ({ paid: 0 }),
    views: { paid: ({ state }) => state.paid },
    on: {
      pay(ctx, cents) {
        if (cents > 100) throw refuse(Wallet, 'tooLarge', { max: 100n });
        return (ctx.state.paid += cents);
      },
      tip: (ctx, cents) => void (ctx.state.paid += cents),
      stamp: (ctx, at) => ({ by: ctx.headers?.['subject'] ?? '', at }),
      reset: (ctx) => void (ctx.state.paid = 0),
    },
  });
  const order = packages.workflow.workflow(Order, async (run, item) => `${item} for ${run.startedBy}`, {
    strict: true,
  });
  const options = { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 } as const;
  const wallets = cluster.entities(wallet, options);
  const orders = packages.workflow.workflows(cluster, order, options);
  const web = packages.gateway.gateway({
    authenticate: ({ token = '' }) => (token === 'expired' ? undefined : { subject: token }),
  });
  web.expose(Wallet, { messages: ['pay', 'tip', 'stamp', 'paid'], to: ({ key }) => wallets.get(key) });
  web.expose(Order, { messages: ['run'], to: ({ key }) => orders.get(key) });
  const server = createServer();
  web.attach(server);
  await Promise.all([cluster.start(), cluster.open(web), once(server.listen(0, '127.0.0.1'), 'listening')]);
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`,
    async stop(): Promise<void> {
      await cluster.stop({ deadlineMs: 2_000 });
      server.close().closeAllConnections();
    },
  };
}

function testCalls(
  clientOf: (options?: Partial<FetchClientOptions>) => ReturnType<Packages['clientFetch']['fetchClient']>,
): void {
  const walletOf = (id: string, options?: Partial<FetchClientOptions>) =>
    clientOf(options).ref<Protocols['Wallet']>('wallet', id);

  test('a plain ask carries its user and its values, and a read sees its write', async () => {
    const wallet = walletOf('größer/🙂');
    expect(await wallet.ask.stamp(new Date(5))).toEqual({ by: 'ada', at: new Date(5) });
    expect([await wallet.ask.pay(5), await wallet.ask.pay(5)]).toEqual([5, 10]);
    expect(await wallet.read.paid()).toBe(10);
  });

  test('a reliable call takes effect once for each key', async () => {
    const { reliable, read } = walletOf('keyed');
    for (const _ of [1, 2]) {
      expect(await reliable.ask.pay(5, { key: 'pay' })).toBe(5);
      await reliable.tell.tip(1, { key: 'tip' });
    }
    await expect(reliable.ask.pay(6, { key: 'pay' })).rejects.toMatchObject({ code: 'ACTOR_KEY_REUSED' });
    expect(await read.paid()).toBe(6);
  });

  test('a reliable ask whose response is lost is retried, and takes effect once', async () => {
    let replies = 0;
    const wallet = walletOf('lossy', {
      async fetch(url, init) {
        const response = await fetch(url, init);
        if (!response.ok || (replies += 1) > 1) return response;
        await response.text();
        throw new TypeError('fetch failed');
      },
    });
    expect([await wallet.reliable.ask.pay(5), replies]).toEqual([5, 2]);
    expect(await wallet.read.paid()).toBe(5);
  });

  test('a reliable ask returns the result of a workflow run', async () => {
    const order = clientOf().ref<Protocols['Order']>('order', '1');
    expect(await order.reliable.ask.run('ink')).toBe('ink for ada');
  });

  test('a refusal arrives with its name and details', async () => {
    const wallet = walletOf('refusing');
    for (const ask of [wallet.ask, wallet.reliable.ask]) {
      const error: unknown = await ask.pay(500).catch((thrown: unknown) => thrown);
      expect(wallet.isRefusal(error, 'tooLarge')).toBe(true);
      expect(error).toMatchObject({ code: 'ACTOR_REFUSED', details: { max: 100n } });
    }
  });

  test('the gateway’s rejections keep their codes, and a rejected token is replaced', async () => {
    const { ask } = walletOf('guarded');
    const rejected = (code: string) => ({ code, outcome: 'none' });
    await expect(ask.pay('five' as never)).rejects.toMatchObject(rejected('ACTOR_PAYLOAD_INVALID'));
    await expect(ask.reset()).rejects.toMatchObject(rejected('ACTOR_UNKNOWN_MESSAGE'));
    await expect(walletOf('guarded', { token: 'expired' }).ask.pay(1)).rejects.toMatchObject(
      rejected('ACTOR_UNAUTHENTICATED'),
    );
    const token = (rejection: unknown): string => (rejection === undefined ? 'expired' : 'ada');
    expect(await walletOf('guarded', { token }).ask.pay(1)).toBe(1);
  });
}

export function testFetchClients(release: string): void {
  let folder: string;
  let versions: Record<'released' | 'current', Packages>;
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'released-fetch-'));
    versions = { released: await releasedPackages(release, folder), current };
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  describe.for([
    ['released', 'current'],
    ['current', 'released'],
  ] as const)('a %s fetch client at a %s gateway', ([client, node]) => {
    let gateway: Awaited<ReturnType<typeof startGateway>>;
    beforeAll(async () => void (gateway = await startGateway(versions[node])));
    afterAll(() => gateway.stop());
    testCalls((options) =>
      versions[client].clientFetch.fetchClient({
        url: gateway.url,
        token: 'ada',
        askTimeoutMs: 50_000,
        ...options,
      }),
    );
  });

  test('neither client retries a call whose version the gateway refuses', async () => {
    const gateway = await startGateway(current);
    onTestFinished(() => gateway.stop());
    for (const { clientFetch } of Object.values(versions)) {
      let requests = 0;
      const asOld: FetchClientOptions['fetch'] = (to, init) => {
        requests += 1;
        return fetch(to, { ...init, headers: { ...(init.headers as object), 'actor-version': '7' } });
      };
      const client = clientFetch.fetchClient({ url: gateway.url, token: 'ada', fetch: asOld });
      await expect(
        client.ref<Protocols['Wallet']>('wallet', 'old').reliable.ask.pay(1),
      ).rejects.toMatchObject({
        code: 'ACTOR_PROTOCOL_MISMATCH',
        outcome: 'none',
        message: expect.stringContaining('Reload the page'),
      });
      expect(requests).toBe(1);
    }
  });

  test('both clients work behind a proxy that leads to gateways of both releases', async () => {
    const gateways = await Promise.all([startGateway(versions.released), startGateway(current)]);
    onTestFinished(async () => void (await Promise.all(gateways.map((gateway) => gateway.stop()))));
    const url = 'http://proxy.test/actors';
    const at = new Date(5);
    for (const { clientFetch } of Object.values(versions))
      for (const order of ['00', '01', '10', '11']) {
        const targets = Array.from(order, (digit) => gateways[Number(digit)]?.url ?? '');
        const { ask } = clientFetch
          .fetchClient({
            url,
            token: 'ada',
            askTimeoutMs: 50_000,
            fetch: (to, init) => fetch(to.replace(url, targets.shift() ?? ''), init),
          })
          .ref<Protocols['Wallet']>('wallet', 'mixed');
        expect(await ask.stamp(at)).toEqual({ by: 'ada', at });
      }
  });
}

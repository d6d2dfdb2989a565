// Processes that are restored from one snapshot share their memory, including the state of `Math.random`.
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { connect, reliable } from '@actor/client';
import { fetchClient } from '@actor/client/fetch';
import { ask, memoryStateStore, protocol, systemRuntime } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { afterEach, expect, test, vi } from 'vitest';
import type { Wallet } from './wallet.ts';
import { World } from './world.ts';

afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllGlobals();
  syncBuiltinESMExports();
});

const url = 'http://shop.test/actors';

async function sendOverFetch(): Promise<string | undefined> {
  let key: string | undefined;
  const fetch = async (_: string, { headers }: RequestInit): Promise<Response> => {
    key = new Headers(headers).get('idempotency-key') ?? undefined;
    return new Response('', { status: 404 });
  };
  await fetchClient({ url, fetch }).ref<typeof Wallet>('wallet').reliable.ask.pay(1).catch(String);
  return key;
}

function sendOverWebSocket(): Promise<string | undefined> {
  return new Promise((resolve) => {
    class WebSocket extends EventTarget {
      constructor() {
        super();
        queueMicrotask(() => this.dispatchEvent(new Event('open')));
      }
      close(): void {}
      send(text: string): void {
        const { hello, once } = JSON.parse(text) as { hello?: number; once?: string };
        const data = JSON.stringify({
          welcome: 'session',
          seen: 0,
          sent: 0,
          frameMaxBytes: 1e5,
          windowBytes: 1e5,
        });
        if (hello) queueMicrotask(() => this.dispatchEvent(new MessageEvent('message', { data })));
        if (once === undefined) return;
        resolve(once);
        queueMicrotask(() => void client.close());
      }
    }
    const client = connect({ url, WebSocket: WebSocket as never });
    void reliable(client.ref<typeof Wallet>('wallet')).ask.pay(1).catch(String);
  });
}

test.each([
  ['fetch', sendOverFetch],
  ['WebSocket', sendOverWebSocket],
])('the %s client generates keys without Math.random', async (_, send) => {
  vi.spyOn(Math, 'random').mockReturnValue(0.5);
  expect(await send()).not.toBe(await send());
});

test('a client generates keys on a platform without crypto', async () => {
  vi.stubGlobal('crypto', undefined);
  expect(await sendOverFetch()).not.toBe(await sendOverFetch());
});

test("a node's runtime draws no random bytes in advance", () => {
  const runtime = systemRuntime();
  runtime.randomBytes(12);
  // `vi.mock` would not reach the built package, or a module that an earlier test file has loaded.
  vi.spyOn(crypto, 'randomFillSync').mockImplementationOnce((bytes) => (bytes as Uint8Array).fill(7));
  syncBuiltinESMExports();
  expect([...runtime.randomBytes(3)]).toEqual([7, 7, 7]);
});

test("the keys of a run's steps are drawn when the run starts", async () => {
  const world = await World.of();
  const Job = protocol('job', { run: ask<void, string>() });
  const job = workflow(Job, (run) => run.step('charge', ({ key }) => key));
  const jobs = workflows(world.node('a'), job, { store: memoryStateStore(), stateLoss: 'accepted' });
  await world.settle(jobs.get('1').run());
  vi.spyOn(world.node('a').system.runtime, 'randomBytes').mockImplementation((length) =>
    new Uint8Array(length).fill(0xb),
  );
  expect(await world.settle(jobs.get('2').run())).toContain('b'.repeat(17));
});

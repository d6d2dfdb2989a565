// A shop that stores every kind of data, and the helpers that run `actor-ops` against it.

import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ClusterConfig, ClusterManager } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  message,
  protocol,
  refuse,
  reliable,
  silentLogger,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished } from 'vitest';
import { run } from '../../src/cli/run.ts';
import { admin } from '../../src/index.ts';

export const token = 'a token of sixteen bytes or more';
export const backupToken = 'a backup token of sixteen bytes';
const dayMs = 86_400_000;

const Notes = collection<string>('notes', { version: 2, migrate: (old: string) => `migrated ${old}` });
const Absent = protocol('absent', { hello: tell<Date>() });
const Cart = protocol('cart', {
  put: ask<unknown>(),
  add: tell<number>(),
  note: ask<string[]>(),
  expire: ask(),
  send: ask(),
  refuse: tell<void, { no: void }>(),
  close: tell(),
  read: ask<void, unknown>(),
});
const Approval = protocol('approval', { run: ask<string, string>(), approve: tell<string>() });

const cart = durable(Cart, {
  state: () => ({ total: 0, extra: undefined as unknown }),
  apply(state, event: number | { extra: unknown }) {
    if (typeof event === 'number') state.total += event;
    else state.extra = event.extra;
  },
  migrate: { 1: { state: (old: { total: number; extra: unknown }) => ({ ...old, total: -1 }) } },
  on: {
    // A transaction with several events is stored as a snapshot.
    put(ctx, extra) {
      ctx.record({ extra });
      ctx.record(0);
    },
    add: (ctx, cents) => ctx.record(cents),
    note: (ctx, texts) => void texts.map((text) => ctx.collection(Notes).append(text)),
    expire: (ctx) => ctx.deleteAfter(dayMs),
    send(ctx) {
      ctx.outbox(Absent, 'x').tell.hello(new Date(5));
      // This declaration lacks the refusal, so the message becomes a dead letter.
      ctx.outbox(protocol(Cart.name, { refuse: tell() }), 'grumpy').tell.refuse();
    },
    refuse() {
      throw refuse(Cart, 'no');
    },
    close: (ctx) => ctx.delete(),
    read: async (ctx) => ({
      ...ctx.state,
      notes: (await ctx.collection(Notes).range({ limit: 1_000 })).items.map(({ value }) => value),
    }),
  },
});
const approval = workflow(Approval, async (flow, what) => {
  const draft = await flow.step('draft', () => `${what} is approved`);
  return `${draft} by ${(await flow.until('approve')).payload}`;
});

export type Shop = Awaited<ReturnType<typeof startShop>>;

export async function startShop(
  store: StateStoreFactory,
  config: Partial<ClusterConfig> = {},
  hasIndex = true,
) {
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    transport,
    logger: silentLogger,
    askTimeoutMs: 30_000,
    enableConsensus: config.consensus !== undefined,
    ...config,
  });
  onTestFinished(() => cluster.stop());
  await cluster.start();
  const options = { store, shards: 4, stateLoss: 'accepted' } as const;
  const index = { fields: ({ total }: { total: number }) => ({ total }), lists: [['total']] } as const;
  const carts = cluster.entities(cart, {
    ...options,
    remember: true,
    index: hasIndex ? index : undefined,
  });
  const approvals = hasIndex ? workflows(cluster, approval, options) : workflows(cluster, Approval);
  const may = ['export', 'import'] as const;
  const endpoint = admin({
    port: 0,
    token,
    backupToken,
    authenticate: (sent) => sent.token === 'ann' && { subject: 'ann', may },
  });
  await cluster.open(endpoint);
  await expect.poll(() => cluster.locate(carts.get('any')), { timeout: 30_000 }).toBeDefined();
  await expect.poll(() => cluster.health().ready, { timeout: 30_000 }).toBe(true);
  const ops = async (
    args: readonly string[],
    as = config.maintenance === true ? token : 'ann',
    signal = new AbortController().signal,
  ) => {
    const captured = { out: '', stderr: '' };
    const code = await run(args, {
      env: { ACTOR_OPS_URL: endpoint.url, ACTOR_OPS_TOKEN: as },
      signal,
      screen: undefined,
      print: (text) => void (captured.out += text),
      // Whether a progress line appears depends on the speed of the machine.
      printError: (text) => void (captured.stderr += text.endsWith('…\n') ? '' : text),
    });
    return { code, ...captured };
  };
  return { cluster, carts, approvals, ops };
}

const oddValue = {
  text: 'zero \0, a line\nbreak, \u2028 and 🛒',
  date: new Date(0),
  map: new Map([[1n, new Set([Number.NaN, -0])]]),
  bytes: Uint8Array.of(0, 255),
  tagLike: { $date: 'not one' },
};
export const oddId = 'ann/ü "quoted"\n';
const addWithKey = ({ carts }: Shop, id: string, number: number) =>
  reliable(carts.get(id)).tell.add(1, { key: `key-${number}` });

async function receiversOfSender({ cluster }: Shop): Promise<string[]> {
  const { lines } = await cluster.exportPage({ type: 'cart', id: 'sender' });
  return lines.flatMap((line) => (JSON.parse(line) as { receiver?: string }).receiver ?? []).sort();
}

/** Stores one of everything. A store without an index has no reminders, expiry, queries or workflows. */
export async function fillShop(shop: Shop, hasIndex = true): Promise<void> {
  const { carts, approvals } = shop;
  for (let number = 0; number < 40; number += 1) await addWithKey(shop, oddId, number);
  await carts.get(oddId).ask.put(oddValue);
  await addWithKey(shop, oddId, 40);
  await carts.get(oddId).ask.note(['one', 'two']);
  // The first event is stored as a snapshot, and the second is appended.
  for (const number of [0, 1]) await addWithKey(shop, 'events', number);
  await addWithKey(shop, 'deleted', 0);
  await reliable(carts.get('deleted')).tell.close();
  await carts.get('sender').ask.send();
  if (hasIndex) {
    await carts.remind(oddId, 'weekly', { cron: '0 9 1 1 *' }, message('add', 5));
    await carts.remind('stateless', 'later', { afterMs: dayMs }, message('add', 7));
    await carts.get('sender').ask.expire();
    await approvals.get('run-1').start('the order');
    await expect
      .poll(async () => (await approvals.get('run-1').status()).state, { timeout: 30_000 })
      .toBe('waiting');
  }
  await expect.poll(() => receiversOfSender(shop), { timeout: 30_000 }).toEqual(['$dead', 'absent/x']);
}

/** Checks everything that {@link fillShop} has stored, through the application's own API. */
export async function expectShop(shop: Shop, hasIndex = true): Promise<void> {
  const { cluster, carts, approvals } = shop;
  await expect
    .poll(() => cluster.inspect().entities?.find(({ kind }) => kind === 'cart')?.count, { timeout: 30_000 })
    .toBeGreaterThanOrEqual(3);
  for (const number of [0, 20, 40]) await addWithKey(shop, oddId, number);
  await expect(reliable(carts.get(oddId)).tell.add(2, { key: 'key-1' })).rejects.toMatchObject({
    code: 'ACTOR_KEY_REUSED',
  });
  await addWithKey(shop, 'deleted', 0);
  await carts.get(oddId).ask.note(['three']);
  expect(await carts.get(oddId).ask.read()).toEqual({
    total: 41,
    extra: oddValue,
    notes: ['one', 'two', 'three'],
  });
  expect(await carts.get('events').ask.read()).toMatchObject({ total: 2 });
  expect(await carts.get('deleted').ask.read()).toMatchObject({ total: 0 });
  expect(await receiversOfSender(shop)).toEqual(['$dead', 'absent/x']);
  if (!hasIndex) return;
  expect(await carts.reminders(oddId)).toMatchObject([
    { name: 'weekly', cron: '0 9 1 1 *', message: { payload: 5 } },
  ]);
  expect(await carts.reminders('stateless')).toMatchObject([{ name: 'later' }]);
  expect(await carts.expiresAt('sender')).toBeGreaterThan(Date.now());
  expect(await carts.count({ where: { total: 41 } })).toBe(1);
  await approvals.get('run-1').tell.approve('bob');
  expect(await approvals.get('run-1').result()).toBe('the order is approved by bob');
}

export function createFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'actor-export-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export const readLines = (file: string): string[] => readFileSync(file, 'utf8').trimEnd().split('\n');

// Hosts the entities of the transfer workload: accounts that pay each other through the outbox and log every change in
// a collection, and short-lived wallets that pass money on.
import type { ClusterManager } from '@actor/cluster';
import {
  actor,
  type ActorRef,
  isRefusal,
  reliable,
  type Runtime,
  type StateStore,
  type StateStoreFactory,
  withHeaders,
} from '@actor/core';
import { defineAccount, defineSeal, defineWallet } from './durable-accounts.ts';
import { retryDeadLetters, retryFailingMessages } from './operator.ts';
import { Accounts, type AccountsOptions, Auditor, handlerTimeoutMs, pause, Wallet } from './protocols.ts';
import type {
  AccountType,
  Delivery,
  StoreContents,
  Transfer,
  TransferCall,
  TransferResult,
} from './transfer.ts';

const timeoutMs = 3_000;
/** Longer than any clock jump, which would otherwise expire the replies that the clients expect. */
const deduplicateForMs = 7 * 86_400_000;
/** The time without a new event after which a history counts as complete. */
const eventsIdleMs = 1_500;

/** Hides a store's queue and items, as if it were a custom store that has neither. */
const withoutQueue = (store: StateStore): StateStore =>
  new Proxy(store, {
    get(target, name) {
      const member: unknown = name === 'queue' || name === 'items' ? undefined : Reflect.get(target, name);
      return typeof member === 'function' ? member.bind(target) : member;
    },
  });

/** Returns false for an item that holds deduplication keys. See `item-names.ts` in @actor/cluster. */
const isOfCollection = (name: Uint8Array): boolean => name[16] === 'c'.charCodeAt(0);

async function inspectStores(stores: readonly StateStore[]): Promise<StoreContents> {
  const receivers: string[] = [];
  let itemCount = 0;
  for (const { queue, items } of stores) {
    if (queue === undefined || items === undefined) throw new TypeError('A store has no queue.');
    receivers.push(...(await queue.heads('', 10_000)).map(({ receiver }) => receiver));
    const to = new Uint8Array(401).fill(0xff);
    for (let from = Uint8Array.of(0), hasMore = true; hasMore;) {
      const page = await items.range({ from, to }, { limit: 2_000, maxBytes: 1_000_000 });
      itemCount += page.items.filter(({ name }) => isOfCollection(name)).length;
      from = Uint8Array.of(...(page.items.at(-1)?.name ?? []), 0);
      ({ hasMore } = page);
    }
  }
  // Such a request removes deduplication keys when they expire, which is hours later.
  return { receivers: receivers.filter((receiver) => !/^\$cleanup\/[1-9]/.test(receiver)), itemCount };
}

async function sendTransfer(
  account: ActorRef<(typeof Accounts)[AccountType]>,
  transfer: Transfer,
  { reliably, cancelAfterMs, timeoutMs: ownTimeoutMs = timeoutMs }: Delivery,
  runtime: Runtime,
): Promise<TransferResult> {
  const { id, from, isSync } = transfer;
  const controller = new AbortController();
  if (cancelAfterMs !== undefined) runtime.after(cancelAfterMs, () => controller.abort());
  const options = {
    timeoutMs: ownTimeoutMs,
    ...(cancelAfterMs !== undefined && { signal: controller.signal }),
  };
  const keyed = { ...options, key: `${id}` };
  try {
    if (reliably === 'tell') {
      await reliable(account).tell[isSync === true ? 'paySync' : 'pay'](transfer, keyed);
      return { kind: 'acknowledged' };
    }
    const name = isSync === true ? 'transferSync' : 'transfer';
    const receipt = await (reliably === 'ask'
      ? reliable(account).ask[name](transfer, keyed)
      : account.ask[name](transfer, options));
    return { kind: 'replied', ...receipt };
  } catch (error) {
    if (controller.signal.aborted && error === controller.signal.reason) return { kind: 'cancelled' };
    if (!isRefusal(error, Accounts[from.type], 'declined')) throw error;
    return { kind: 'refused', position: error.details };
  }
}

async function stamp(wallet: ActorRef<typeof Wallet>, serial: number, subject: string): Promise<string> {
  try {
    return await reliable(withHeaders(wallet, { subject })).ask.stamp(serial, {
      key: `${serial}`,
      timeoutMs,
    });
  } catch (error) {
    if (!isRefusal(error, Wallet, 'declined')) throw error;
    return `declined ${JSON.stringify(error.details)}`;
  }
}

async function readEvents(
  follow: (signal: AbortSignal) => AsyncIterable<{ readonly id: string; readonly event: unknown }>,
  runtime: Runtime,
): Promise<Readonly<Record<string, unknown[]>>> {
  const histories: Record<string, unknown[]> = {};
  const controller = new AbortController();
  let timer = runtime.after(eventsIdleMs, () => controller.abort());
  try {
    for await (const { id, event } of follow(controller.signal)) {
      (histories[id] ??= []).push(event);
      timer.cancel();
      timer = runtime.after(eventsIdleMs, () => controller.abort());
    }
  } catch (error) {
    if (!controller.signal.aborted) throw error;
  }
  return histories;
}

/** Registers the accounts and wallets, and returns a function that calls them. Call this before the node starts. */
export function hostAccounts(
  cluster: ClusterManager,
  options: AccountsOptions,
): (call: TransferCall) => Promise<unknown> {
  const opened: StateStore[] = [];
  const observed =
    (factory: StateStoreFactory): StateStoreFactory =>
    (context) => {
      const store = factory(context);
      opened.push(store);
      return store;
    };
  const [first, second] = [observed(options.stores[0]), observed(options.stores[1])];
  const { hostsAllTypes, runtime, observe } = options;
  const common = { shards: 4, passivateAfterMs: 500, deduplicateForMs, handlerTimeoutMs };
  const auditor = cluster.system.spawn(
    actor(Auditor, { on: { debited: (_, transfer) => observe({ effect: 'plain tell', transfer }) } }),
  );
  const host = (type: AccountType, store: StateStoreFactory) =>
    cluster.entities(defineAccount(type, { ...options, auditor }), { store, ...common });
  cluster.entities(defineSeal(options), { store: first, ...common, shards: 1 });
  const accounts = {
    checking: host('checking', first),
    legacy: host('legacy', (context) => withoutQueue(options.stores[1](context))),
    payroll: hostsAllTypes ? host('payroll', first) : undefined,
    savings: hostsAllTypes ? host('savings', second) : undefined,
  };
  const wallets = hostsAllTypes
    ? cluster.entities(defineWallet(options), { store: second, ...common })
    : undefined;
  return async (call) => {
    if (call.f === 'inspect stores') return inspectStores(opened);
    if (call.f === 'wait') return pause(runtime, call.ms);
    if (call.f === 'read events') {
      const { payroll } = accounts;
      return payroll && readEvents((signal) => payroll.events({ signal }), runtime);
    }
    if (call.f === 'retry dead letters') return retryDeadLetters(cluster);
    if (call.f === 'retry failing messages') return retryFailingMessages(cluster, runtime, call.account);
    if (call.f === 'delete wallet') return wallets?.delete(call.id, { timeoutMs });
    if (call.f === 'stamp') return stamp(cluster.entities(Wallet).get(call.id), call.serial, call.subject);
    const { type, id } = call.f === 'transfer' ? call.transfer.from : call.account;
    const account = accounts[type]?.get(id);
    if (account === undefined) throw new TypeError(`This node doesn't host "${type}".`);
    if (call.f === 'transfer') return sendTransfer(account, call.transfer, call.delivery ?? {}, runtime);
    return account.ask[call.f](undefined, { timeoutMs });
  };
}

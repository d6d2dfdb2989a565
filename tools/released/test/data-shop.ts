// The tests of the stored data for wallets and orders. `data/write-shop.ts` shows what their data contains.

import { reliable } from '@actor/core';
import { limits } from '@actor/workflow';
import { expect, test } from 'vitest';
import { isChange, profile } from '../data/application.ts';
import { withShop } from '../data/deployment.ts';
import type { ObservedShop } from '../data/fixture.ts';
import type { Backend } from '../data/nodes.ts';
import { pausedLimit } from '../data/orders.ts';
import { eventually, longTimeout, type OpenCopy } from './data-copy.ts';

const itemKey = (number: number): string => String(number).padStart(16, '0');
const refused = (amount: number) => ({ reason: 'refused', name: 'rejected', details: { amount } });

function accessShop({ node }: OpenCopy) {
  const shop = () => withShop(node());
  const wallet = (id: string) => shop().wallets.get(id);
  return {
    shop,
    wallet,
    read: (id: string) => wallet(id).ask.read(undefined, longTimeout),
    items: (id: string) => wallet(id).ask.items(undefined, longTimeout),
    readPayee: (id: string) =>
      (shop().payees ?? expect.unreachable()).get(id).ask.read(undefined, longTimeout),
    order: (id: string) => shop().orders.get(id),
    /** Omits the notes that the cancelled runs of `data-trips.ts` reject. */
    deadLetters: async () => {
      const { messages } = await shop().cluster.askConsole('deadLetters', { store: shop().walletStore });
      return messages.filter(({ receiver }) => !receiver.startsWith('trip/full-'));
    },
  };
}

export function testOutbox(copy: OpenCopy, observed: ObservedShop, backend: Backend): void {
  const { callNames, waitForCall } = copy;
  const { shop, read, readPayee, deadLetters } = accessShop(copy);

  test('waiting outbox messages are delivered once and in order, even if their sender was deleted', async () => {
    for (const name of ['ordered credit 3', 'heir credit 5', 'recorded credit 7']) await waitForCall(name);
    const from = 'entity://wallet/payer';
    expect((await readPayee('ordered')).credits).toEqual([
      { amount: 1, profile, from },
      { amount: 2, from },
      { amount: 3, from },
    ]);
    expect((await readPayee('heir')).credits).toEqual([{ amount: 5, from: 'entity://wallet/closed' }]);
    expect((await readPayee('recorded')).credits).toMatchObject([{ amount: 6 }, { amount: 7 }]);
  });

  test('a workflow start that waited in the outbox starts its run', async () => {
    await waitForCall('refund refunded');
    expect(await shop().refunds?.get('refund').result(longTimeout)).toBe('refunded');
  });

  test('a waiting outbox message that is refused goes to its onFailure handler', async () => {
    await waitForCall('careful bounced');
    expect((await read('careful')).bounces).toEqual([
      { to: 'strict', payload: { amount: 4, mode: 'invalid' }, failure: refused(4) },
    ]);
  });

  test('an outbox message that waited for a retry is delivered before the one behind it', async () => {
    await waitForCall('retrier credit 15');
    expect((await read('retrier')).credits).toMatchObject([{ amount: 14 }, { amount: 15 }]);
  });

  test('a stored Undelivered message reaches the sender with its payload and failure', async () => {
    await waitForCall('bouncer bounced');
    expect((await read('bouncer')).bounces).toEqual([
      { to: 'refuser', payload: { amount: 16, mode: 'early', profile }, failure: refused(16) },
    ]);
  });

  test('messages that were handled but are still in the queue of another store are not handled again', async () => {
    const { cluster, branches } = shop();
    await waitForCall('north bounced');
    const pending = (id: string) =>
      cluster.askConsole('pendingMessages', { store: 'branch', kind: 'wallet', id });
    for (const id of ['handled-save', 'handled-event', 'handled-refusal'])
      await eventually(async () => expect((await pending(id)).messages).toEqual([]));
    expect(callNames().filter((name) => name.startsWith('handled-'))).toEqual([]);
    expect(await read('handled-save')).toMatchObject({ credits: [{ amount: 12 }] });
    expect(await read('handled-event')).toMatchObject({ recorded: 13 });
    expect((await branches.get('north').ask.read(undefined, longTimeout)).bounces).toEqual([
      { to: 'handled-refusal', payload: { amount: 11, mode: 'early' }, failure: refused(11) },
    ]);
  });

  test('dead letters are listed as the release listed them, and can be retried', async () => {
    const { cluster } = shop();
    const store = shop().walletStore;
    const messages = await deadLetters();
    expect(messages).toMatchObject(observed.deadLetters);
    for (const { messageId } of messages) await cluster.askConsole('retryDeadLetter', { store, messageId });
    for (const name of ['refuser credit 9', 'thrower credit 10']) await waitForCall(name);
    expect((await read('refuser')).credits).toMatchObject([{ amount: 9, profile }]);
  });

  if (backend !== 'postgres') return;

  test('a message that a SQL transaction queued is delivered', async () => {
    await waitForCall('sql credit 8');
    expect((await readPayee('sql')).credits).toMatchObject([{ amount: 8, profile }]);
  });
}

export function testWallets(copy: OpenCopy, backend: Backend): void {
  const { shop, wallet, read, items } = accessShop(copy);

  test('collections keep their items, migrate older ones, and append after the last key', async () => {
    await wallet('collector').ask.log('today', longTimeout);
    expect(await items('collector')).toEqual({
      log: [
        { key: itemKey(1), value: { text: 'first', isMigrated: true } },
        { key: itemKey(2), value: { text: 'second' } },
        { key: itemKey(3), value: { text: 'third' } },
        { key: itemKey(4), value: { text: 'today' } },
      ],
      settings: [
        { key: 'größe 🙂', value: profile },
        { key: 'replaced', value: 2 },
      ],
    });
    expect((await items('reopened')).log).toEqual([{ key: itemKey(1), value: { text: 'after' } }]);
  });

  test('events that were stored with messages and items are replayed', async () => {
    expect(await read('recorder')).toMatchObject({ recorded: -2 });
    expect(await wallet('recorder').ask.log('today', longTimeout)).toBe(itemKey(3));
    expect((await items('recorder')).log).toHaveLength(3);
  });

  test('deduplication keys that were moved out of the state still deduplicate', async () => {
    for (const key of ['add-0', 'add-500', 'add-1099', 'today'])
      await reliable(wallet('busy')).tell.add(1, { key });
    expect(await read('busy')).toMatchObject({ recorded: 1_101 });
  });

  test('states are read across an additive migration in both directions', async () => {
    expect(await read('old')).toEqual({ recorded: 7, credits: [], bounces: [], tags: [] });
    expect(await read('tagged')).toMatchObject({ tags: ['gold'] });
    expect(await shop().vouchers.get('tagged').ask.read(undefined, longTimeout)).toMatchObject({
      tags: ['gold'],
    });
  });

  if (backend !== 'postgres') return;

  test('stored events are read without their outbox markers', async () => {
    const events: unknown[] = [];
    for await (const { id, event } of shop().wallets.events({ after: 0 }))
      if (id !== 'busy' && !isChange(event) && events.push([id, event]) === 4) break;
    expect(events).toEqual([
      ['old', 7],
      ['recorder', -1],
      ['recorder', -1],
      ['handled-event', 13],
    ]);
  });
}

export function testOrders(copy: OpenCopy, observed: ObservedShop): void {
  const { shop, order } = accessShop(copy);
  const result = (id: string) => order(id).result(longTimeout);

  test('workflow runs keep their progress, users and retried failures', async () => {
    for (const [id, { status, history }] of Object.entries(observed.orders)) {
      // Up to release 4187d223, a status listed the messages that a losing branch had taken.
      const kept = Object.entries(status).filter(([field]) => field !== 'lateMessages');
      expect(await order(id).status(longTimeout)).toMatchObject(Object.fromEntries(kept));
      expect(await order(id).history(longTimeout)).toMatchObject(history);
    }
    await order('signed').tell.approve('yes', { subject: 'dee', ...longTimeout });
    await order('late').tell.approve('yes', longTimeout);
    expect(await Promise.all(['signed', 'late'].map(result))).toEqual(['ann,bob,dee,cy', 'yes']);
    await order('retried').cancel('gave up', longTimeout);
    await expect(result('retried')).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
    expect(copy.callNames().filter((name) => name.startsWith('retried '))).toEqual([]);
  });

  test('a workflow run replays the results that are stored in history pages', async () => {
    await order('paged').tell.approve('yes', longTimeout);
    expect(await result('paged')).toBe('yes,630000,0123456');
  });

  test('cancelling a workflow run reaches a child of an earlier round', async () => {
    await order('detaching').cancel('changed my mind', longTimeout);
    await expect(result('detaching-child')).rejects.toMatchObject({ code: 'WORKFLOW_CANCELLED' });
  });

  test('a paused limit stays paused until it is resumed', async () => {
    const all = limits(shop().cluster);
    expect(await all.paused(longTimeout)).toEqual([pausedLimit.name]);
    expect(copy.callNames()).not.toContain('paused deliver');
    await all.get(pausedLimit.name).resume(longTimeout);
    expect(await result('paused')).toBe('deliver');
  });

  test('the id of a deleted workflow run can be used again', async () => {
    expect(await order('erased').status(longTimeout)).toMatchObject({ state: 'new' });
    expect(await order('erased').run('other', longTimeout)).toBe('other');
  });
}

export function testShopThreeDaysLater(copy: OpenCopy, observed: ObservedShop): void {
  const { wallet, read, deadLetters } = accessShop(copy);

  test('an overdue reminder is delivered with its payload', async () => {
    await copy.waitForCall('saver credit 1');
    expect((await read('saver')).credits).toMatchObject([{ amount: 1, profile }]);
  });

  test('outbox messages, dead letters and the last 1,000 deduplication keys do not expire', async () => {
    for (const name of ['ordered credit 3', 'retrier credit 15', 'bouncer bounced'])
      await copy.waitForCall(name);
    expect(await deadLetters()).toMatchObject(observed.deadLetters);
    await reliable(wallet('busy')).tell.add(1, { key: 'add-100' });
    expect(await read('busy')).toMatchObject({ recorded: 1_100 });
  });
}

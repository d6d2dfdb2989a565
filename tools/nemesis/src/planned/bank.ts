// The application of a planned run: accounts and their routes. This file runs inside the generated project.
import { randomBytes } from 'node:crypto';
import type { ClusterManager } from '@actor/cluster';
import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import type { Balance, Payment } from '../checks/books.ts';

/** The versions of the application's code. Each one includes the change before it. */
export type Build = 'original' | 'migrated' | 'indexed';

export const callTimeoutMs = 5_000;

const Account = protocol('account', {
  open: ask<number>(),
  pay: ask<Payment, number>(),
  read: ask<void, Balance>(),
  credit: tell(),
  clear: tell(),
});

const initial = { calls: 0, cents: 0, uncleared: 0, branch: 0, notes: '' };
const addCurrency = {
  additive: true,
  state: (old: typeof initial) => ({ ...old, currency: 'EUR' }),
} as const;
const tomorrow = { afterMs: 86_400_000 };

const accountOf = (build: Build) =>
  durable(Account, {
    state: () => ({ ...initial }),
    ...(build !== 'original' && { migrate: { 1: addCurrency } }),
    on: {
      open(ctx, noteBytes) {
        ctx.state.branch = Number(ctx.entityId) % 100;
        ctx.state.notes = randomBytes(noteBytes).toString('base64').slice(0, noteBytes);
        ctx.remind('dormant', tomorrow, message('clear'));
      },
      pay(ctx, { kind, to }) {
        if (kind === 'deposit') ctx.state.cents += 1;
        else if (kind === 'transfer') {
          ctx.state.cents -= 1;
          ctx.outbox(Account, `${to}`).tell.credit();
        } else {
          ctx.state.uncleared += 1;
          ctx.remind('cheque', { afterMs: 2_000 }, message('clear'));
        }
        ctx.remind('dormant', tomorrow, message('clear'));
        return (ctx.state.calls += 1);
      },
      read: ({ state: { calls, cents, notes } }) => ({ calls, cents, noteBytes: notes.length }),
      credit: (ctx) => void (ctx.state.cents += 1),
      clear({ state }) {
        state.cents += state.uncleared;
        state.uncleared = 0;
      },
    },
  });

/** Hosts the accounts on an application's node, and returns the handler of each route. */
export function hostBank(cluster: ClusterManager, build: Build) {
  const fields = ({ branch, calls }: typeof initial) => ({ branch, calls });
  const accounts = cluster.entities(accountOf(build), {
    ...(build === 'indexed' && { index: { fields, lists: [['branch'] as const] } }),
  });
  const get = (id: number) => accounts.get(`${id}`);
  const where = { branch: { from: 0 } };
  return {
    pay: (payment: Payment) =>
      reliable(get(payment.id)).ask.pay(payment, { key: payment.key, timeoutMs: callTimeoutMs }),
    open: ({ ids, noteBytes }: { ids: number[]; noteBytes: number }) =>
      Promise.all(ids.map((id) => get(id).ask.open(noteBytes))),
    read: (ids: number[]) => Promise.all(ids.map((id) => get(id).ask.read())),
    count: (_: null) => accounts.count({ where }),
    find: ({ after }: { after: string | undefined }) => accounts.find({ where, after, limit: 1_000 }),
    async reminded(_: null) {
      const ids: number[] = [];
      for await (const { id, name } of accounts.allReminders()) if (name === 'dormant') ids.push(Number(id));
      return ids;
    },
  };
}

export type Routes = ReturnType<typeof hostBank>;

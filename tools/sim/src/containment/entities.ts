// The entities that the healthy users and the troublemakers of `pnpm sim containment` share.
import { ask, collection, durable, message, protocol, type Runtime, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';

export const Counter = protocol('counter', { add: ask<void, number>() });
export const counter = durable(Counter, {
  state: () => ({ total: 0 }),
  on: { add: (ctx) => (ctx.state.total += 1) },
});

/** A counter in a store with slow writes, which many asks share. */
export const Board = protocol('board', { add: ask<void, number>() });
export const board = durable(Board, {
  state: () => ({ total: 0 }),
  on: { add: (ctx) => (ctx.state.total += 1) },
});

/** A room handles five asks per second. */
export const Room = protocol('room', { say: ask() });
export const createRoom = (runtime: Runtime) =>
  durable(Room, { on: { say: async () => await pause(runtime, 200) } });

const Orders = collection<string>('orders');
/** Profiles are in a store with few connections. Each ask needs one call of that store. */
export const Profile = protocol('profile', { visit: ask(), order: ask() });
export const profile = durable(Profile, {
  state: () => ({ visits: 0 }),
  on: {
    visit: (ctx) => void (ctx.state.visits += 1),
    order: async (ctx) => void (await ctx.collection(Orders).get('first')),
  },
});

interface Reading {
  readonly group: string;
  /** Whether the first release's tenant throws for this reading. */
  readonly isOld?: boolean;
}

export const Tenant = protocol('tenant', { used: tell<Reading>(), total: ask<string, number>() });
export const createTenant = (isFixed: boolean) =>
  durable(Tenant, {
    state: (): Record<string, number> => ({}),
    on: {
      used(ctx, { group, isOld = false }) {
        if (isOld && !isFixed) throw new TypeError('The reading has no meter.');
        ctx.state[group] = (ctx.state[group] ?? 0) + 1;
      },
      total: (ctx, group) => ctx.state[group] ?? 0,
    },
  });

/** Only the fixed release hosts the archive. */
export const Archive = protocol('archive', { add: tell(), take: ask(), total: ask<void, number>() });
export const archive = durable(Archive, {
  state: () => ({ total: 0 }),
  on: { add: (ctx) => void (ctx.state.total += 1), take: () => {}, total: (ctx) => ctx.state.total },
});

export const Device = protocol('device', {
  report: ask<Reading & { readonly count: number }, number>(),
  reportLater: ask<string>(),
  reportNow: tell<string>(),
  archive: ask<number>(),
  archiveLater: ask(),
  archiveNow: tell(),
  sent: ask<void, number>(),
});
/** Counts the messages that it has sent, in the write that sends them. */
export const device = durable(Device, {
  state: () => ({ sent: 0 }),
  on: {
    report(ctx, { count, ...reading }) {
      for (let at = 0; at < count; at += 1) ctx.outbox(Tenant, 'acme').tell.used(reading);
      return (ctx.state.sent += count);
    },
    reportLater: (ctx, group) => ctx.remind('report', { afterMs: 1_000 }, message('reportNow', group)),
    reportNow(ctx, group) {
      ctx.outbox(Tenant, 'acme').tell.used({ group });
      ctx.state.sent += 1;
    },
    archive(ctx, count) {
      for (let at = 0; at < count; at += 1) ctx.outbox(Archive, 'acme').tell.add();
      ctx.state.sent += count;
    },
    archiveLater: (ctx) => ctx.remind('archive', { afterMs: 1_000 }, message('archiveNow')),
    archiveNow(ctx) {
      ctx.outbox(Archive, 'acme').tell.add();
      ctx.state.sent += 1;
    },
    sent: (ctx) => ctx.state.sent,
  },
});

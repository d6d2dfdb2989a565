// The entity types of the test application.
import { randomUUID } from 'node:crypto';
import type { AccountState, CounterType, Sale, Transfer } from '../messages.ts';
import type { Packages } from './packages.ts';
import { sampleIf } from './report.ts';

const beaconIntervalMs = 250;
const padding = Array.from({ length: 600 }, (_, at) => at).join();

export function counterEntity({ core }: Packages, type: CounterType, isSabotaged: boolean) {
  const Counter = core.protocol(type, {
    add: core.ask<number, number>(),
    read: core.ask<void, number>(),
    list: core.ask<void, number[]>(),
  });
  return core.entity(Counter, {
    state: () => ({ adds: [] as number[] }),
    apply: (state, id: number) => void state.adds.push(id),
    on: {
      async add(ctx, id) {
        if (isSabotaged) {
          ctx.state.adds.push(id);
        } else if (type === 'journal') {
          await ctx.record(id);
        } else {
          ctx.state.adds.push(id);
          await ctx.save();
        }
        return ctx.state.adds.length;
      },
      read: (ctx) => ctx.state.adds.length,
      list: (ctx) => [...ctx.state.adds],
    },
  });
}

function debit(state: AccountState, { id, cents }: Transfer): void {
  state.cents -= cents;
  state.sent.push(id);
}

function credit(state: AccountState, { id, cents }: Transfer): void {
  state.cents += cents;
  state.received.push(id);
}

/** Uses `durable()`, or `entity()` in a release without it. Both forms store the same data. */
export function accountEntity({ core }: Packages) {
  const Account = core.protocol('account', {
    transfer: core.ask<Transfer, void>(),
    credit: core.tell<Transfer>(),
    close: core.ask<void, AccountState>(),
  });
  const state = (): AccountState => ({ cents: 0, sent: [], received: [], isClosed: false, padding });
  if (Object.hasOwn(core, 'durable'))
    return core.durable(Account, {
      state,
      on: {
        transfer(ctx, transfer) {
          if (ctx.state.isClosed) return;
          debit(ctx.state, transfer);
          ctx.outbox(Account, transfer.to).tell.credit(transfer);
        },
        credit: (ctx, transfer) => credit(ctx.state, transfer),
        close(ctx) {
          ctx.state.isClosed = true;
          return ctx.state;
        },
      },
    });
  return core.entity(Account, {
    state,
    on: {
      async transfer(ctx, transfer) {
        if (ctx.state.isClosed) return;
        debit(ctx.state, transfer);
        ctx.outbox(Account, transfer.to).tell.credit(transfer);
        await ctx.save();
      },
      credit: (ctx, transfer) => credit(ctx.state, transfer),
      async close(ctx) {
        ctx.state.isClosed = true;
        await ctx.save();
        return structuredClone(ctx.state);
      },
    },
  });
}

/** Receives reliable asks, so only the current code can host it. */
export function tillEntity({ core }: Packages) {
  const Till = core.protocol('till', {
    sell: core.ask<Sale, string, { declined: { receipt: string } }>(),
    list: core.ask<void, number[]>(),
  });
  return core.durable(Till, {
    state: () => ({ sales: [] as number[] }),
    on: {
      sell(ctx, { id, action }) {
        if (action !== 'read') ctx.state.sales.push(id);
        if (action === 'refuse') throw core.refuse(Till, 'declined', { receipt: randomUUID() });
        return randomUUID();
      },
      list: (ctx) => ctx.state.sales,
    },
  });
}

/**
 * Samples `ctx.isOwner` from a plain timer, which the lease doesn't hold back, like code after an `await`.
 * @param staysOwner - true for a release in which `isOwner` stays true after the entity has moved gracefully
 */
export function beaconEntity({ core }: Packages, staysOwner: boolean) {
  const holder = randomUUID();
  return core.entity(core.protocol('beacon', { ping: core.ask<void, void>() }), {
    state: () => ({}),
    onStart(ctx) {
      const claim = { source: 'entity', resource: ctx.entityId, holder, token: ctx.epoch ?? 0 } as const;
      const timer = setInterval(() => {
        if (!sampleIf(claim, () => ctx.isOwner)) clearInterval(timer);
      }, beaconIntervalMs);
      if (staysOwner) ctx.stopping.addEventListener('abort', () => clearInterval(timer));
    },
    on: { ping: () => {} },
  });
}

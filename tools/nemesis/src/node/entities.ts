// The entity types of the test application.
import { randomUUID } from 'node:crypto';
import type { AccountState, CounterType, Sale, Transfer } from '../messages.ts';
import type { Packages } from './packages.ts';
import { sampleIf } from './report.ts';

const beaconIntervalMs = 250;
const padding = Array.from({ length: 600 }, (_, at) => at).join();

interface Adds {
  readonly adds: number[];
}

const noAdds = (): Adds => ({ adds: [] });

export function counterEntity({ core }: Packages, type: CounterType, isSabotaged: boolean) {
  const Counter = core.protocol(type, {
    add: core.ask<number, number>(),
    read: core.ask<void, number>(),
    list: core.ask<void, number[]>(),
  });
  const hasEvents = type === 'journal';
  // A sabotaged counter keeps its adds where they are not stored.
  const addsOf = (ctx: { readonly state: Adds; readonly local: Adds }): number[] =>
    (isSabotaged ? ctx.local : ctx.state).adds;
  return core.durable(Counter, {
    state: noAdds,
    local: noAdds,
    apply: hasEvents ? (state, id: number) => void state.adds.push(id) : undefined,
    on: {
      add(ctx, id) {
        if (hasEvents && !isSabotaged) ctx.record(id);
        else addsOf(ctx).push(id);
        return addsOf(ctx).length;
      },
      read: (ctx) => addsOf(ctx).length,
      list: (ctx) => [...addsOf(ctx)],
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

export function accountEntity({ core }: Packages) {
  const Account = core.protocol('account', {
    transfer: core.ask<Transfer, void>(),
    credit: core.tell<Transfer>(),
    close: core.ask<void, AccountState>(),
  });
  const state = (): AccountState => ({ cents: 0, sent: [], received: [], isClosed: false, padding });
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
}

/** Receives reliable asks. */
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

/** Samples `ctx.isOwner` from a plain timer, which the lease doesn't hold back, like code after an `await`. */
export function beaconEntity({ core }: Packages) {
  const holder = randomUUID();
  return core.actor(core.protocol('beacon', { ping: core.ask<void, void>() }), {
    state: () => ({}),
    onStart(ctx) {
      const claim = {
        source: 'entity',
        resource: ctx.entityId ?? '',
        holder,
        token: ctx.epoch ?? 0,
      } as const;
      const timer = setInterval(() => {
        if (!sampleIf(claim, () => ctx.isOwner)) clearInterval(timer);
      }, beaconIntervalMs);
    },
    on: { ping: () => {} },
  });
}

// The accounts and wallets of the transfer workload, defined with `entity()`.
import { entity, type EntityContext, refuse } from '@actor/core';
import {
  Accounts,
  type AccountsOptions,
  type AccountState,
  applyEntry,
  creditFailure,
  creditName,
  creditOptions,
  emptyAccount,
  Log,
  type messages,
  Passed,
  pause,
  plannedError,
  readAll,
  refunded,
  stageBacklog,
  throwOrHang,
  Wallet,
  walletLifeMs,
  type walletMessages,
} from './protocols.ts';
import { type AccountType, type Entry, entryOf, eventSourcedTypes, type Transfer } from './transfer.ts';

type AccountContext = EntityContext<typeof messages, AccountState, void>;
type Style = Transfer['style'];

/** Returns a function that changes the balance and logs that. It throws `error` after these changes and before the write. */
function bookkeeper(type: AccountType, options: AccountsOptions) {
  const { runtime, table, definition } = options;
  const styleFor = (wanted: Style): Style => {
    // `durable()` either stores every change of a type as an event, or can't read events at all.
    if (definition !== undefined && eventSourcedTypes.includes(type)) return 'record';
    if (definition !== undefined && wanted === 'record') return 'save';
    return wanted === 'transaction' && (table === undefined || type !== 'checking') ? 'save' : wanted;
  };
  return async (
    ctx: AccountContext,
    booked: Entry,
    { style: wanted, slowMs }: Pick<Transfer, 'style' | 'slowMs'>,
    error?: Error,
  ): Promise<void> => {
    const style = styleFor(wanted);
    const entry = { ...booked, ...(style === 'transaction' && { hasRow: true }) };
    if (type !== 'legacy') ctx.collection(Log).append(entry);
    if (style !== 'record') applyEntry(type, ctx.state, entry);
    if (slowMs > 0) await pause(runtime, slowMs);
    if (error !== undefined) await throwOrHang(error, entry.transfer, options);
    if (style === 'record') await ctx.record(entry);
    else if (style === 'transaction') await table?.save(ctx, `${type}/${ctx.entityId}`, entry);
    else if (style !== 'implicit') await ctx.save();
  };
}

export function entityAccount(type: AccountType, options: AccountsOptions) {
  const { runtime, nowMs, processName } = options;
  const Account = Accounts[type];
  const book = bookkeeper(type, options);
  const declined = (ctx: AccountContext): Error => refuse(Account, 'declined', { ...ctx.state.position });
  const debit = async (ctx: AccountContext, transfer: Transfer) => {
    const { via, to, mishap } = transfer;
    if (via === undefined)
      ctx.outbox(Accounts[to.type], to.id).tell[creditName(transfer)](transfer, creditOptions(transfer));
    else ctx.outbox(Wallet, via).tell.credit(transfer, refunded);
    stageBacklog(ctx, transfer);
    const throws = mishap === 'sender throws' || mishap === 'statement fails';
    const error = mishap === 'sender refuses' ? declined(ctx) : throws ? plannedError() : undefined;
    await book(ctx, entryOf('debit', transfer), transfer, error);
    return { position: { ...ctx.state.position }, owner: `${processName} ${ctx.epoch}` };
  };
  const pay = async (ctx: AccountContext, transfer: Transfer) => void (await debit(ctx, transfer));
  const credit = async (ctx: AccountContext, transfer: Transfer) => {
    const leftMs = Math.ceil(transfer.mishapUntilMs - nowMs());
    if (transfer.mishap === 'stashes' && leftMs > 0) {
      ctx.after(leftMs, () => ctx.unstashAll());
      return ctx.stash();
    }
    const failure = creditFailure(transfer, nowMs());
    const error = failure && (failure === 'throws' ? plannedError() : declined(ctx));
    return book(ctx, entryOf('credit', transfer), transfer, error);
  };
  return entity(Account, {
    state: emptyAccount,
    apply: (state, entry: Entry) => applyEntry(type, state, entry),
    on: {
      transfer: debit,
      transferSync: debit,
      pay,
      paySync: pay,
      credit,
      creditSync: credit,
      refund: (ctx, { payload }) => book(ctx, entryOf('refund', payload), payload),
      remind: (ctx, id) => book(ctx, entryOf('reminder', { id, sum: 0 }), { style: 'save', slowMs: 0 }),
      filler() {},
      position: (ctx) => ({ ...ctx.state.position }),
      async statement(ctx) {
        const entries = type === 'legacy' ? [...ctx.state.entries] : await readAll(ctx.collection(Log));
        // A stale owner reads newer items than its state. Its write is rejected.
        await ctx.save();
        return { balance: ctx.state.balance, position: { ...ctx.state.position }, entries };
      },
      saveInBackground(ctx, afterMs) {
        const saved = pause(runtime, afterMs).then(() => ctx.save());
        ctx.work(saved.catch(() => {}));
      },
    },
  });
}

export function entityWallet({ broken }: AccountsOptions) {
  type WalletContext = EntityContext<typeof walletMessages, { passed: number[] }, void>;
  /** Stores the staged message. The wallet then either deletes itself or expires soon. */
  const finish = async (ctx: WalletContext, { id }: Transfer): Promise<void> => {
    ctx.state.passed.push(id);
    ctx.collection(Passed).append(id);
    const [inState, inItems] = [ctx.state.passed.join(), (await readAll(ctx.collection(Passed))).join()];
    await (id % 3 === 0 ? ctx.delete() : ctx.save({ deleteAfterMs: walletLifeMs }));
    if (inState !== inItems)
      broken(`wallet/${ctx.entityId} has [${inState}] in its state, but [${inItems}] in its collection`);
  };
  return entity(Wallet, {
    state: () => ({ passed: [] as number[] }),
    on: {
      credit(ctx, transfer) {
        const { to } = transfer;
        ctx.outbox(Accounts[to.type], to.id).tell[creditName(transfer)](transfer, creditOptions(transfer));
        if (transfer.mishap === 'wallet refuses') throw refuse(Wallet, 'declined');
        return finish(ctx, transfer);
      },
      refund(ctx, { payload }) {
        ctx.outbox(Accounts[payload.from.type], payload.from.id).tell.refund({ payload });
        return finish(ctx, payload);
      },
      stamp() {
        broken('entity() has handled a reliable ask');
        return '';
      },
    },
  });
}

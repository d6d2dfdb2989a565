// The accounts and wallets of the transfer workload. A handler that fails does so last, after
// it has made all of its changes.
import {
  type ActorRef,
  durable,
  type DurableContext,
  isActorError,
  message,
  refuse,
  reliable,
} from '@actor/core';
import {
  Accounts,
  type AccountsOptions,
  type AccountState,
  applyEntry,
  type Auditor,
  creditFailure,
  emptyAccount,
  Log,
  type messages,
  Passed,
  pause,
  plannedError,
  readAll,
  refunded,
  Seal,
  stageBacklog,
  stageCredit,
  throwOrHang,
  Wallet,
  walletLifeMs,
  type walletMessages,
} from './protocols.ts';
import {
  type AccountType,
  type Entry,
  entryOf,
  eventSourcedTypes,
  type Receipt,
  type Transfer,
} from './transfer.ts';

/** What an activation knows about its debits with effects, to count how often calls overlap. */
interface Overlap {
  /** The number of debits whose handler has returned, and whose write has not finished. */
  unstored: number;
  /** True while the calls of one write are being released. */
  isReleasing: boolean;
}

type AccountContext = DurableContext<typeof messages, AccountState, void, Overlap, Entry>;

type Options = AccountsOptions & { readonly auditor: ActorRef<typeof Auditor> };

/** The steps that the handlers of one account type are made of. */
class Bookkeeper {
  readonly #type: AccountType;
  readonly #options: Options;

  constructor(type: AccountType, options: Options) {
    this.#type = type;
    this.#options = options;
  }

  book(ctx: AccountContext, booked: Entry, transfer?: Transfer): void {
    const type = this.#type;
    const { table } = this.#options;
    const fails = booked.kind === 'debit' && transfer?.mishap === 'statement fails';
    const isInFirstStore = type === 'checking' || type === 'payroll';
    const hasRow = table !== undefined && isInFirstStore && (fails || transfer?.hasRows === true);
    const entry = { ...booked, ...(hasRow && { hasRow }) };
    if (type !== 'legacy') ctx.collection(Log).append(entry);
    if (eventSourcedTypes.includes(type)) ctx.record(entry);
    else applyEntry(type, ctx.state, entry);
    if (hasRow) table.onCommit(ctx, `${type}/${ctx.entityId}`, entry, fails);
    else if (fails) throw plannedError();
  }

  /** Makes the changes of a debit, and returns the function that ends its handler. */
  debit(ctx: AccountContext, transfer: Transfer): () => Receipt {
    const { via, mishap, hasEffects } = transfer;
    const before = ctx.copy(ctx.state.position);
    if (via === undefined) stageCredit(ctx, transfer);
    else ctx.outbox(Wallet, via).tell.credit(transfer, refunded);
    stageBacklog(ctx, transfer);
    if (hasEffects === true) this.#addEffects(ctx, transfer);
    this.book(ctx, entryOf('debit', transfer), transfer);
    return () => {
      if (mishap === 'sender refuses' || mishap === 'sender throws')
        this.countIfAhead(ctx, 'rollbacks that ran ahead of a write');
      if (mishap === 'sender refuses') throw refuse(Accounts[this.#type], 'declined', before);
      if (mishap === 'sender throws') throw plannedError();
      this.countIfAhead(ctx, 'debits that ran ahead of a write');
      if (hasEffects === true) ctx.local.unstored += 1;
      return { position: ctx.state.position, owner: `${this.#options.processName} ${ctx.epoch}` };
    };
  }

  /** Makes the changes of a credit, and returns the function that ends its handler. */
  credit(ctx: AccountContext, transfer: Transfer): () => void {
    this.book(ctx, entryOf('credit', transfer), transfer);
    return () => {
      const failure = creditFailure(transfer, this.#options.nowMs());
      if (failure === 'throws') throw plannedError();
      if (failure === 'refuses') throw refuse(Accounts[this.#type], 'declined', ctx.state.position);
    };
  }

  countIfAhead(
    ctx: AccountContext,
    situation: `${'debits' | 'reads' | 'rollbacks'} that ran ahead of a write`,
  ) {
    if (ctx.local.unstored > 0) this.#options.observe({ situation });
  }

  #addEffects(ctx: AccountContext, { id, mishapUntilMs }: Transfer): void {
    const { observe, auditor } = this.#options;
    const { local } = ctx;
    ctx.remind(`transfer-${id}`, { at: mishapUntilMs }, message('remind', id));
    auditor.tell.debited(id);
    ctx.afterCommit(() => {
      observe({ effect: 'afterCommit call', transfer: id });
      local.unstored -= 1;
      if (local.isReleasing) return observe({ situation: 'debits that shared a write' });
      local.isReleasing = true;
      void Promise.resolve().then(() => (local.isReleasing = false));
    });
  }
}

export function defineAccount(type: AccountType, options: Options) {
  const keeper = new Bookkeeper(type, options);
  const endLater = async <T>(ctx: AccountContext, transfer: Transfer, end: () => T): Promise<T> => {
    const { id, slowMs, hasEffects } = transfer;
    const seal = ctx.entities(Seal).get('main');
    if (hasEffects === true)
      seal.ask.break(`a plain ask for transfer ${id}`).catch((error: unknown) => {
        if (isActorError(error, 'ACTOR_CONFIG_INVALID'))
          options.observe({ situation: 'asks that could only read' });
      });
    if (slowMs > 0) await pause(options.runtime, slowMs);
    // Half of the handlers ignore that their caller has given up.
    if (slowMs % 2 === 1) ctx.signal.throwIfAborted();
    try {
      return end();
    } catch (error) {
      await throwOrHang(error, id, options);
      // The model rejects this tell, because no transfer has that id.
      options.auditor.tell.debited(-1);
      void reliable(seal)
        .ask.break(`a keyed call after the deadline of transfer ${id}`, { key: `${id}` })
        .catch(() => {});
      keeper.book(ctx, entryOf('credit', transfer), transfer);
      options.broken(`a handler has booked transfer ${id} after its deadline`);
      throw error;
    }
  };
  return durable(Accounts[type], {
    state: emptyAccount,
    local: (): Overlap => ({ unstored: 0, isReleasing: false }),
    apply: eventSourcedTypes.includes(type)
      ? (state, entry: Entry) => applyEntry(type, state, entry)
      : undefined,
    on: {
      transfer: async (ctx, transfer) => await endLater(ctx, transfer, keeper.debit(ctx, transfer)),
      transferSync: (ctx, transfer) => keeper.debit(ctx, transfer)(),
      pay: async (ctx, transfer) => void (await endLater(ctx, transfer, keeper.debit(ctx, transfer))),
      paySync: (ctx, transfer) => void keeper.debit(ctx, transfer)(),
      credit: async (ctx, transfer) => await endLater(ctx, transfer, keeper.credit(ctx, transfer)),
      creditSync: (ctx, transfer) => keeper.credit(ctx, transfer)(),
      refund: (ctx, { payload }) => keeper.book(ctx, entryOf('refund', payload), payload),
      remind: (ctx, id) => keeper.book(ctx, entryOf('reminder', { id, sum: 0 })),
      filler() {},
      position(ctx) {
        keeper.countIfAhead(ctx, 'reads that ran ahead of a write');
        return ctx.state.position;
      },
      async statement(ctx) {
        if (type === 'legacy') return ctx.state;
        const entries = await readAll(ctx.collection(Log));
        // A stale owner reads newer items than its state. This forces a write, which the store then rejects.
        ctx.collection(Log).delete('absent');
        return { ...ctx.state, entries };
      },
    },
  });
}

export const defineSeal = ({ broken }: AccountsOptions) =>
  durable(Seal, { on: { break: (ctx, by) => ctx.afterCommit(() => broken(`${by} has changed an entity`)) } });

export function defineWallet({ broken, processName }: AccountsOptions) {
  let stampCount = 0;
  type WalletContext = DurableContext<typeof walletMessages, { passed: number[] }, void>;
  /** Logs a transfer. The wallet then either deletes itself or expires soon. */
  const finish = async (ctx: WalletContext, { id }: Pick<Transfer, 'id'>): Promise<void> => {
    ctx.state.passed.push(id);
    ctx.collection(Passed).append(id);
    const [inState, inItems] = [ctx.state.passed.join(), (await readAll(ctx.collection(Passed))).join()];
    if (id % 3 === 0) ctx.delete();
    else ctx.deleteAfter(walletLifeMs);
    if (inState !== inItems)
      ctx.afterCommit(() =>
        broken(`wallet/${ctx.entityId} has [${inState}] in its state, but [${inItems}] in its collection`),
      );
  };
  return durable(Wallet, {
    state: () => ({ passed: [] as number[] }),
    on: {
      async credit(ctx, transfer) {
        stageCredit(ctx, transfer);
        await finish(ctx, transfer);
        if (transfer.mishap === 'wallet refuses') throw refuse(Wallet, 'declined');
      },
      async refund(ctx, { payload }) {
        ctx.outbox(Accounts[payload.from.type], payload.from.id).tell.refund({ payload });
        await finish(ctx, payload);
      },
      async stamp(ctx, serial) {
        const stamp = `${processName} ${(stampCount += 1)}`;
        // The other half change nothing, and often find a wallet without state.
        if (serial % 2 === 0) await finish(ctx, { id: serial });
        if (serial % 5 === 0) throw refuse(Wallet, 'declined', { stamp });
        return stamp;
      },
    },
  });
}

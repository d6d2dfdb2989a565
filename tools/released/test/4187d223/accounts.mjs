// Accounts that save explicitly, as an application on 4187d223 may define them. They are JavaScript because the current types
// lack `entity()`.

/**
 * Returns the account as an `entity()` that saves its whole state, or that records events.
 * @param {any} packages
 * @returns {any}
 */
export function releasedAccount(packages, Account, hasEvents, onCall) {
  const { collection, entity, message } = packages.core;
  const Receipts = collection('receipts');
  const apply = (state, line) => void state.lines.push(line);
  const write = (ctx, line, options) => {
    onCall();
    if (hasEvents) return ctx.record(line, options);
    apply(ctx.state, line);
    return ctx.save(options);
  };
  return entity(Account, {
    state: () => ({ lines: [] }),
    ...(hasEvents && { apply }),
    on: {
      async pay(ctx, { id, to }) {
        ctx.outbox(Account, to).tell.note(`credit ${id}`);
        ctx.collection(Receipts).append(id);
        const remind = { name: id, time: { afterMs: 60_000 }, message: message('note', `reminder ${id}`) };
        await write(ctx, `debit ${id}`, { remind });
      },
      note: (ctx, line) => write(ctx, line),
      stamp: () => 0,
      read: async (ctx) => ({
        lines: [...ctx.state.lines],
        receipts: (await ctx.collection(Receipts).range()).items.map(({ value }) => value),
      }),
    },
  });
}

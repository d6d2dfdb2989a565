// A deprecated alias that plugins may still import.

/** @deprecated Read `ctx.isOwner` instead. */
export function holdsLease(ctx: { readonly isOwner: boolean }): boolean {
  return ctx.isOwner;
}

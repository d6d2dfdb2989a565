// A lease check for libraries whose entities wait for the end of a grace period.

/**
 * Returns true if the entity may act right now. Unlike `ctx.isOwner`, it doesn't stop an entity whose lease is in
 * its grace period, so the result can turn true again. The caller must delay its action, and not skip it.
 * @experimental
 */
export function holdsLease(ctx: { readonly isOwner: boolean }): boolean {
  return (ctx as { readonly holdsLease?: boolean }).holdsLease ?? ctx.isOwner;
}

// Runs a benchmark of this checkout on the packages of another one, which need not have that benchmark.
import { existsSync } from 'node:fs';
import { register, type ResolveHook } from 'node:module';

/** The environment variable with the URL of the other checkout. */
export const checkoutVariable = 'BENCH_CHECKOUT';
const checkout = process.env[checkoutVariable];

/** Redirects all later imports of the packages, if the variable is set. */
export function borrowPackages(): void {
  if (checkout !== undefined) register(import.meta.url);
}

/** The tutorial's shop comes from the other checkout if that has one, because ours may need newer packages. */
const isBorrowed = (specifier: string): boolean =>
  specifier.startsWith('@actor/') ||
  (specifier.startsWith('example-tickets/') &&
    existsSync(new URL('tools/bench/node_modules/example-tickets', checkout)));

/** @public Node calls this hook for each import. */
export const resolve: ResolveHook = (specifier, context, next) =>
  next(specifier, isBorrowed(specifier) ? { ...context, parentURL: `${checkout}tools/bench/` } : context);

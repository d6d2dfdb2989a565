// Chooses the workers for a pool with `threads`. Each gets its own thread, or all run in the current thread
// if threads are unavailable.

import { type Cell, cellFactory } from '../cell/cell.ts';
import type { CellInit } from '../cell/lifecycle.ts';
import type { Actor } from '../contract/actor.ts';
import { configError } from '../errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { ThreadCell } from './thread-cell.ts';

export interface Workers {
  readonly actor: Actor;
  readonly count: number;
}

export interface ThreadCountOptions {
  readonly threads: number | 'auto';
  readonly heapMaxMb?: number | undefined;
}

/**
 * Checks that the actor's definition has a valid `module` URL.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it doesn't.
 */
export function requireModule(actor: Actor): void {
  const { module } = actor.definition;
  if (module !== undefined && URL.canParse(module)) return;
  const problem = module === undefined ? 'it is not set' : `"${module}" is not a URL`;
  throw configError(
    `module: a worker thread must import the module of "${actor.protocol.name}", but ${problem}. Add ` +
      "`module: import.meta.url` to the actor's definition.",
    { path: 'module', value: module },
  );
}

/**
 * Returns the actor to spawn for each worker, and the number of workers.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the module must not be loaded in a thread.
 */
export function resolveWorkers(
  kernel: Kernel,
  actor: Actor,
  { threads: requested, heapMaxMb }: ThreadCountOptions,
): Workers {
  const { threads } = kernel.runtime;
  const count = requested === 'auto' ? (threads?.spare ?? 1) : requested;
  const { module = '' } = actor.definition;
  if (threads === undefined) return { actor, count };
  if (!threads.canLoad(module)) {
    kernel.log(
      'warn',
      { module },
      "worker threads can't load this module, so its actors run in the main thread",
    );
    return { actor, count };
  }
  const createCell = (init: CellInit): Cell => ThreadCell.create(init, actor, { threads, heapMaxMb });
  return { actor: { ...actor, [cellFactory]: createCell } as Actor, count };
}

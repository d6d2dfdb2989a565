// A pool runs several actors of one definition behind one ref. The worker is chosen during the sender's call,
// so a message takes no extra hop and waits in only one mailbox. The workers are the pool's children and
// restart under their own supervision. The pool stops when its last worker has stopped permanently, or when a
// worker escalates.

import type { Actor, Spawnable } from '../contract/actor.ts';
import { requireSpawnable } from '../contract/entity.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { Cell, cellFactory } from '../cell/cell.ts';
import { Envelope } from '../contract/envelope.ts';
import type { StopReason } from '../contract/event.ts';
import type { CellInit } from '../cell/lifecycle.ts';
import type { Method } from '../contract/method.ts';
import type { Messages, Protocol } from '../contract/protocol.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import { configError } from '../errors.ts';
import type { RoutingPolicy } from '../ref/router.ts';
import { Routing, checkRoutingKeyOption, type RoutingKey } from '../ref/routing.ts';
import { escalate } from '../contract/supervision.ts';
import { requireModule, type Workers, resolveWorkers } from './workers.ts';

/** The options of a pool whose workers run in the current thread. */
export type PoolOptions = {
  /** The number of workers in the current thread. It is required unless `threads` is set. */
  readonly size: number;
} & PoolRouting;

/** The options of a pool whose workers each run in their own thread. */
export type ThreadPoolOptions = {
  /**
   * The number of threads, each of which runs one worker. `'auto'` uses all cores but one, which is left for
   * the main thread.
   */
  readonly threads: number | 'auto';
  /**
   * The heap limit of each worker, in MiB. A worker that exceeds it loses its thread and is restarted. Binary
   * data doesn't count.
   * @defaultValue the Node.js default for this machine
   */
  readonly heapMaxMb?: number | undefined;
} & PoolRouting;

/** The routing policy of a pool. */
export type PoolRouting =
  | {
      /**
       * How to choose a worker. With each of these policies, a reliable message goes to one worker that is
       * chosen by its idempotency key instead.
       *
       * - `round-robin`: each worker in turn.
       * - `random`: a random worker.
       * - `least-mailbox`: the worker with the fewest queued messages.
       * - `broadcast`: a tell goes to all workers, while asks and streams use round-robin.
       *
       * With `consistent-hash` instead, `key` chooses the worker for every message.
       */
      readonly policy: Exclude<RoutingPolicy, 'consistent-hash' | 'least-load'>;
      /** For `consistent-hash`: returns the routing key of a message. */
      readonly key?: undefined;
    }
  | {
      /**
       * Messages for which `key` returns the same string go to the same worker, even if they are sent
       * reliably. When a worker stops permanently, only its keys move.
       */
      readonly policy: 'consistent-hash';
      readonly key: RoutingKey;
    };

const threadCountRule = rules.that(
  (value) => value === 'auto' || (Number.isSafeInteger(value) && (value as number) >= 1),
  "a whole number of at least 1, or 'auto'",
);

/** @internal */
export const poolOptions: OptionTable<
  PoolOptions | ThreadPoolOptions,
  'size' | 'threads' | 'heapMaxMb' | 'key'
> = new OptionTable(
  {
    size: { rule: rules.whole(1) },
    threads: { rule: threadCountRule },
    heapMaxMb: { rule: rules.whole(1) },
    policy: {
      rule: rules.oneOf('round-robin', 'random', 'least-mailbox', 'consistent-hash', 'broadcast'),
      required: true,
    },
    key: { rule: rules.callable },
  },
  {
    together: (options) => ({
      size: (options.size ?? options.threads) === undefined && 'is missing: give size or threads',
      ...checkRoutingKeyOption(options),
    }),
  },
);

/**
 * Defines a pool of workers. Spawn it like any actor, and each worker gets its `args`. With `threads`, each
 * worker runs in its own thread, which imports the actor's `module`.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the size is not an integer of at least 1, the policy is
 * unknown, `consistent-hash` has no `key`, an actor for threads has no `module`, or the worker is `durable()`
 * or has views.
 *
 * @example
 * ```ts
 * import { ActorSystem, actor, pool, protocol, tell } from '@actor/core';
 *
 * const Mailer = protocol('mailer', { send: tell<string>() });
 * const mailer = actor(Mailer, { on: { send: (ctx, to) => ctx.log.info(to) } });
 * const mailers = new ActorSystem().spawn(pool(mailer, { size: 4, policy: 'least-mailbox' }));
 * mailers.tell.send('ada@example.org');
 * ```
 */
export function pool<M extends Messages, S, A>(
  worker: Actor<M, S, A> & Spawnable,
  options: PoolOptions | ThreadPoolOptions,
): Actor<M, S, A> {
  const { protocol, definition } = worker;
  const actor = worker as unknown as Actor;
  requireSpawnable(worker);
  requireNoViews(protocol);
  poolOptions.check(options);
  if (isThreaded(options)) requireModule(actor);
  const facade: Actor<M, S, A> = { protocol, definition: { on: definition.on, supervise: escalate() } };
  const createCell = (init: CellInit): Cell => {
    const workers = isThreaded(options)
      ? resolveWorkers(init.kernel, actor, options)
      : { actor, count: options.size };
    return new Pool(init, workers, options);
  };
  return { ...facade, [cellFactory]: createCell } as Actor<M, S, A>;
}

function requireNoViews({ name, methods }: Protocol): void {
  const view = [...methods.values()].find((method) => method.view !== undefined);
  if (view === undefined) return;
  const why = `"${name}" can't be pooled, because it has the view "${view.name}" and each worker would show its own state. Move the view to a separate actor.`;
  throw configError(why, { path: 'actor', value: name });
}

const isThreaded = (options: PoolOptions | ThreadPoolOptions): options is ThreadPoolOptions =>
  'threads' in options && options.threads !== undefined;

class Pool extends Cell {
  readonly #routing: Routing;
  #workers: readonly Cell[];

  constructor(init: CellInit, { actor, count }: Workers, routing: PoolRouting) {
    super({ ...init, supervise: undefined });
    const { args, supervise } = init;
    this.#routing = new Routing(routing, this.kernel);
    for (let number = 1; number <= count; number += 1) {
      this.spawn(actor, { name: `${number}`, args, ...(supervise && { supervise }) });
    }
    this.#workers = this.children();
  }

  override tell(method: Method, payload: unknown, sender: ActorRef | undefined): SendResult {
    return this.send(new Envelope(method, payload, sender));
  }

  override send(envelope: Envelope): SendResult {
    if (this.isStoppingOrStopped || this.#workers.length === 0) return super.send(envelope);
    if (this.#routing.isBroadcast(envelope)) return this.#routing.broadcast(envelope, this.#workers);
    try {
      let worker = this.#routing.pick(envelope, this.#workers);
      if (worker?.isStoppingOrStopped === true && this.#skipStoppingWorkers())
        worker = this.#routing.pick(envelope, this.#workers);
      return worker === undefined ? super.send(envelope) : worker.send(envelope);
    } catch (error) {
      return this.#routing.rejectInvalidKey(envelope, this.address, error);
    }
  }

  protected override onChildStopped(): void {
    super.onChildStopped();
    const before = this.#workers;
    this.#workers = this.children();
    if (this.#workers.length > 0) this.#skipStoppingWorkers();
    else this.stop(poolStopReason(before));
  }

  /**
   * Removes the workers that are stopping, which can take a while, from the routing. Returns false if no
   * other worker remains.
   */
  #skipStoppingWorkers(): boolean {
    const others = this.#workers.filter(({ isStoppingOrStopped }) => !isStoppingOrStopped);
    if (others.length > 0) this.#workers = others;
    return others.length > 0;
  }
}

/** Returns the pool's stop reason, which is the failure of its last worker if that worker failed. */
function poolStopReason(workers: readonly Cell[]): StopReason {
  const reason = workers.find(({ stopReason }) => stopReason?.kind === 'failed')?.stopReason;
  return reason ?? { kind: 'stopped' };
}

// What most actors never use, in one object that is made when the first of it is. The time to spawn an actor is mostly that of the
// garbage collector, which copies each of its fields twice; and a message looks once for all of these.

import type { StopReason } from '../contract/event.ts';
import type { Watcher } from '../contract/recipient.ts';
import type { RestartHistory, Supervision } from '../contract/supervision.ts';
import type { Works } from '../kernel/works.ts';
import type { Ring } from '../ring.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { Child, Family } from './family.ts';
import type { Order } from './order.ts';
import type { Streams } from './streams.ts';
import type { Timers } from './timers.ts';
import type { Watches } from './watches.ts';

/** What an actor has once it has been restarted. */
interface Restarts {
  readonly history: RestartHistory;
  /** The wait before the next state. */
  readonly delayMs: number;
  /** It is on. */
  wait?: Timer | undefined;
}

export class Extras<C extends Child<C>> {
  orders: Ring<Order> | undefined = undefined;
  timers: Timers | undefined = undefined;
  works: Works | undefined = undefined;
  streams: Streams | undefined = undefined;
  children: Family<C> | undefined = undefined;
  watchers: Set<Watcher> | undefined = undefined;
  watches: Watches | undefined = undefined;
  log: Logger | undefined = undefined;
  /** In place of that of its definition. */
  supervise: Supervision | undefined = undefined;
  restarts: Restarts | undefined = undefined;
  /** That of `ctx.stopping`; `true` when the state is to end, and nobody has asked for the signal. */
  stopping: AbortController | true | undefined = undefined;
  /** Called with it. */
  stoppers: Set<() => void> | undefined = undefined;
  /** Why the state ends, or the actor has ended. */
  ending: StopReason | undefined = undefined;
}

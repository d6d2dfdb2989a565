// Holds the fields that most actors never use, in one object that is created on first use. This keeps actor
// objects small, which makes spawning faster: most of its cost is the garbage collector copying each field.
// The message loop can also skip all of these fields with a single check.

import type { StopReason } from '../contract/event.ts';
import type { Watcher } from '../contract/recipient.ts';
import type { RestartHistory, Supervision } from '../contract/supervision.ts';
import type { PendingWork } from '../kernel/pending-work.ts';
import type { RingBuffer } from '../ring-buffer.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { Child, ChildList } from './child-list.ts';
import type { SystemCommand } from './system-command.ts';
import type { Streams } from './streams.ts';
import type { Timers } from './timers.ts';
import type { Views } from './views.ts';
import type { Watches } from './watches.ts';

/** The restart bookkeeping of an actor, created at its first restart. */
interface RestartState {
  readonly history: RestartHistory;
  /** The backoff delay before the next start. */
  readonly delayMs: number;
  /** The backoff timer, while it is running. */
  backoffTimer?: Timer | undefined;
}

export class LazyFields<C extends Child<C>> {
  commands: RingBuffer<SystemCommand> | undefined = undefined;
  timers: Timers | undefined = undefined;
  pendingWork: PendingWork | undefined = undefined;
  streams: Streams | undefined = undefined;
  /** Set from the start for an actor with views, and otherwise never. */
  views: Views | undefined = undefined;
  children: ChildList<C> | undefined = undefined;
  watchers: Set<Watcher> | undefined = undefined;
  watches: Watches | undefined = undefined;
  log: Logger | undefined = undefined;
  /** The supervision strategy from the spawn options, which overrides that of the definition. */
  supervise: Supervision | undefined = undefined;
  restarts: RestartState | undefined = undefined;
  /** True from a handler's missed deadline until the restart, because that handler may still change the state. */
  isStateAbandoned = false;
  /** The controller of `ctx.stopping`, or `true` once the actor is about to stop or restart. */
  stoppingController: AbortController | true | undefined = undefined;
  /** The callbacks to run when `ctx.stopping` aborts. */
  stopCallbacks: Set<() => void> | undefined = undefined;
  /** The id of the last invocation that only waited for a read from the store, and ran none of the actor's code. */
  readRunId: number | undefined = undefined;
  /** The reason why the actor is stopping or restarting, or has stopped. */
  stopReason: StopReason | undefined = undefined;
}

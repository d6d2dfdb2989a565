// Represents one invocation of a handler, hook or timer callback. The object is stored in the async context
// to identify the running actor, and is also a link in the chain of asks that deadlock detection follows.

import type { Envelope, Headers } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { StartupAsks } from './startup-asks.ts';
import { causesMax, type Cause, type Request } from '../contract/reply.ts';
import type { HandlerDeadline } from './handler-deadline.ts';
import type { Tenure } from './tenure.ts';
import type { Timer } from '../runtime/runtime.ts';
import type { PendingWork } from './pending-work.ts';
import { keepShape } from '../shapes.ts';

/**
 * The actor whose code is currently running. It is the sender of any message sent now, and supplies the cause
 * of any ask.
 */
export interface Caller {
  readonly self: ActorRef;
  /**
   * The lease of the sending entity, which must still be held for a message to be sent. It is undefined if
   * the sender is not an entity.
   */
  readonly tenure: Tenure | undefined;
  /** The headers of the message being handled, which outgoing messages inherit. */
  readonly headers: Headers | undefined;
  /** The tracker that counts the caller's pending asks. It is undefined unless the caller is an entity. */
  readonly pendingWork?: PendingWork | undefined;
  /** Aborts when the actor is about to stop or restart, or when the calling stream ends. */
  readonly stopping?: AbortSignal | undefined;
  /** The gate through which the caller's messages leave. Only a `durable()` entity has one. */
  readonly outputGate?: OutputGate | undefined;
  /** The id of the actor's running invocation. */
  readonly runId?: number | undefined;
  cause(): Run;
}

/** Keeps the messages of a transaction from showing changes that are not stored. */
export interface OutputGate {
  /** Sends a tell, or holds it until the calling handler is stored. */
  sendTell(envelope: Envelope, recipient: Recipient): SendResult;
  /** Returns the payload to send with a request. @throws if the calling handler may not send one. */
  admitRequest(payload: unknown): unknown;
  /**
   * Returns the target for each attempt of a request that the calling code starts now.
   * @param hasKey - true if the application has given the request a key, so that a repeat has no further effect
   * @throws if the calling handler may not send this message.
   */
  guardRequest(method: Method, recipient: Recipient, hasKey: boolean): SendTarget;
}

export type SendTarget = Pick<Recipient, 'address' | 'send'>;

/** An ask or reliable tell that a handler has sent and that has not settled. Only the deadlock detector changes its links. */
export interface OpenRequest {
  readonly recipient: Recipient;
  olderRequest: OpenRequest | undefined;
  newerRequest: OpenRequest | undefined;
}

export class Run implements Caller, Cause {
  declare readonly self: ActorRef;
  declare readonly run: number;
  declare readonly parent: Cause | undefined;
  declare readonly tenure: Tenure | undefined;
  declare readonly headers: Headers | undefined;
  declare readonly pendingWork: PendingWork | undefined;
  /** The asks that `onStart` has made, which are checked for deadlocks. It is undefined outside `onStart`. */
  declare readonly startupAsks: StartupAsks | undefined;
  /** The controller of the run's abort signal. */
  abortController: AbortController | undefined = undefined;
  /** The timer that abandons this handler invocation when `stopTimeoutMs` expires. */
  stopTimer: Timer | undefined = undefined;
  /** The deadline that `handlerTimeoutMs` gives this invocation. */
  deadline: HandlerDeadline | undefined = undefined;
  /**
   * The most recent ask or reliable tell that this handler invocation has sent and that has not settled. The
   * older ones are linked from it.
   */
  newestRequest: OpenRequest | undefined = undefined;
  /** The number of the deadlock detector's scan at which this invocation last showed progress. */
  lastProgressScanNumber = 0;
  /** An upper bound for the length of the chain of asks that ends with this invocation. */
  declare private readonly askChainLength: number;
  declare private readonly actor: Pick<Caller, 'stopping' | 'outputGate' | 'runId'>;
  declare private readonly requestReadOnlyFor: string | undefined;

  constructor(
    actor: Omit<Caller, 'cause'>,
    run: number,
    request: Pick<Request, 'cause' | 'readOnlyFor'> | undefined,
    startupAsks?: StartupAsks,
  ) {
    const parent = request?.cause;
    this.actor = actor;
    this.requestReadOnlyFor = request?.readOnlyFor;
    this.self = actor.self;
    this.tenure = actor.tenure;
    this.headers = actor.headers;
    this.pendingWork = actor.pendingWork;
    this.startupAsks = startupAsks;
    this.run = run;
    const parentLength = parent instanceof Run ? parent.askChainLength : parent === undefined ? 0 : causesMax;
    // Handlers that ask without awaiting can build an endless chain of asks. Deadlock detection reads only
    // the newest links, so the older ones are dropped to bound memory.
    const isLong = parentLength >= 2 * causesMax - 1;
    this.parent = isLong ? truncateCauseChain(parent) : parent;
    this.askChainLength = isLong ? causesMax : parentLength + 1;
  }

  get stopping(): AbortSignal | undefined {
    return this.actor.stopping;
  }

  get outputGate(): OutputGate | undefined {
    return this.actor.outputGate;
  }

  /** True while the actor waits for this invocation. */
  get isRunning(): boolean {
    return this.actor.runId === this.run;
  }

  /** The `readOnlyFor` of the request that is being handled. The invocation's own requests inherit it until it ends. */
  get readOnlyFor(): string | undefined {
    // A stream has no `runId`.
    const isOver = this.requestReadOnlyFor === undefined || (this.actor.runId ?? this.run) !== this.run;
    return isOver ? undefined : this.requestReadOnlyFor;
  }

  get address(): string {
    return this.self.address;
  }

  cause(): this {
    return this;
  }
}

keepShape(Run, {});

/** Returns a copy of the newest links of a chain. */
function truncateCauseChain(cause: Cause | undefined): Cause | undefined {
  const links: Cause[] = [];
  for (let link = cause; link !== undefined && links.length < causesMax - 1; link = link.parent) {
    links.push(link);
  }
  return links.reduceRight<Cause | undefined>(
    (parent, { address, run }) => ({ address, run, parent }),
    undefined,
  );
}

/**
 * Checks whether an ask to the actor at `address` would deadlock. That is the case if the actor's running
 * handler (`run`) is itself part of the chain of asks that led to this ask (`cause`). Returns the addresses
 * of the actors in the cycle, or undefined if there is no cycle.
 */
export function findCallCycle(cause: Cause, address: string, run: number): readonly string[] | undefined {
  const path: string[] = [];
  let link: Cause | undefined = cause;
  for (let depth = 0; link !== undefined && depth < causesMax; depth += 1, link = link.parent) {
    path.push(link.address);
    if (link.run === run && link.address === address) return [...path.reverse(), address];
  }
  return undefined;
}

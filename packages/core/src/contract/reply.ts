// Defines reply sinks, the objects through which a handler's result reaches the caller. Within one process,
// the caller's pending request is itself the sink. For a request from another node, the cluster supplies a
// sink that writes frames to the connection. Whichever component currently holds the message (a mailbox, a
// running handler or a send queue) updates the sink's `stage` and sets its hooks.

import type { ActorError } from '../errors.ts';

/**
 * The progress of a request.
 *
 * - `queued`: still in this process, in a send queue or a mailbox.
 * - `sent`: passed to the link.
 * - `delivered`: in the mailbox on the other node.
 * - `started`: the handler has started.
 */
export type Stage = 'queued' | 'sent' | 'delivered' | 'started';

/** The reason why the caller is no longer waiting for the reply. */
export type Withdrawal = 'expired' | 'cancelled' | 'link-lost';

/** The result of a request as its caller sees it. The end of a stream has the value `undefined`. */
export type Answer = { readonly value: unknown } | { readonly error: unknown };

/**
 * A link in the chain of asks that led to a request: the calling actor, and the handler run that made the
 * ask.
 */
export interface Cause {
  readonly address: string;
  /** The id of the handler run, which is unique within a system. */
  readonly run: number;
  /** The previous link in the chain, which is the ask that the calling handler was itself handling. */
  readonly parent: Cause | undefined;
}

/**
 * The members that ask sinks and stream sinks share. No method may throw, because they are called from an
 * actor's run loop.
 */
export interface Request {
  readonly cause: Cause | undefined;
  /**
   * Set if the request may only read. It is the address of the `durable()` entity whose handler waits for it, directly or
   * through other actors, and can still be rolled back. A request with this field also has a `cause`.
   */
  readOnlyFor?: string | undefined;
  /**
   * The request's deadline on this process's monotonic clock, or Infinity. The request expires automatically
   * at that time. Code that forwards the request to another node sends the remaining time with it.
   */
  readonly deadlineMs: number;
  /** How far the request has progressed. The component that currently holds the message updates it. */
  stage: Stage;
  /** Set if the caller gave up before the reply. A request that is withdrawn while queued must not run. */
  readonly withdrawn: Withdrawal | undefined;
  /** True once the request is settled or withdrawn. Later replies are ignored. */
  readonly closed: boolean;
  /**
   * Called synchronously, at most once, when the caller cancels the request or it times out. The component
   * that currently holds the message sets this hook, replacing any earlier one. For example, a running
   * handler uses it to abort `ctx.signal`, and a connection uses it to notify the other node. It must not
   * throw.
   *
   * Store the function in a variable first, instead of writing `request.onAbort = () => …`. V8 treats a
   * function that is assigned in that way as long-lived, so it would keep the request and its reply in memory
   * until a full garbage collection.
   */
  onAbort: ((reason: unknown) => void) | undefined;
  /**
   * Called once when the request ends for any reason. A router sets this hook to count the open requests of
   * the actor that it chose. It must not throw.
   */
  onClosed?: (() => void) | undefined;
  /**
   * A hook for send interceptors, called once with the result that the caller receives. It must not throw.
   */
  onAnswer?: ((answer: Answer) => void) | undefined;
  /** A hook that is called when the handler stashes the message. It must not throw. */
  readonly onAside?: (() => void) | undefined;
  /**
   * Converts what a caller in the same process receives. An entity sets it, so that the caller gets the same result
   * regardless of which node runs the entity. A sink that leads to another node or thread lacks this property.
   */
  loopback?: ReplyLoopback | undefined;
  /**
   * True if this request stands for a tell that was sent to another thread. The sender gets no reply, and
   * only the actor system uses the result.
   */
  readonly isTell?: boolean | undefined;
  /** Rejects the request with an error. It does nothing if the request is closed. */
  reject(error: ActorError): void;
}

/**
 * Describes a reliable call whose key the library has generated, so that only this call can repeat it. It travels
 * beside the key. If a hop drops it, the receiver retains the key like one that the caller has passed.
 * @experimental
 */
export interface GeneratedKey {
  /** The timeout of the whole call, which is the same in each attempt. */
  readonly timeoutMs: number;
  /**
   * The time of the first earlier attempt that may have run, by this process's wall clock. Undefined if there is none.
   * It travels between processes as an age.
   */
  readonly firstSentMs: number | undefined;
}

/**
 * The `timeoutMs` that describes the key of a workflow step's keyed call. The step can repeat the
 * call at any time, so the receiver retains the key by count as well as by time. This is a wire format, in which an
 * infinite timeout has another value.
 * @experimental
 */
export const stepKeyTimeoutMs: number = 2 ** 52;

/** Receives the single reply to an ask. Only the first call of `resolve` or `reject` has an effect. */
export interface ReplySink extends Request {
  readonly kind: 'ask';
  /**
   * The idempotency key of a reliable message. The receiver runs the message once per key. It replies only with
   * an acknowledgement, unless the key is that of a reliable ask.
   */
  readonly key: string | undefined;
  readonly generatedKey?: GeneratedKey | undefined;
  /**
   * Identifies a plain ask whose HTTP request may arrive twice. Unlike `key`, it promises nothing to the sender: a
   * `durable()` entity rejects the second copy, and any other hop or receiver may ignore it.
   */
  readonly askId?: string | undefined;
  /**
   * True for a message from a store's queue. Its `key` is the message's id, and the entity's write removes the message
   * from the queue.
   */
  readonly isQueued?: boolean | undefined;
  /** The time at which a message from a store's queue was sent, by its sender's clock. */
  readonly sentMs?: number | undefined;
  /** The `subject` option of a reminder, or of a message from a store's queue. */
  readonly subject?: string | undefined;
  /**
   * Called if the handler has ended and the message is part of a write that has not finished, so that the next
   * message may be delivered. The reply follows when that write ends. It must not throw.
   */
  onWriteQueued?(): void;
  /**
   * Set by the entity's owner when it admits the ask. A sink that has this property must call `onClosed`. The message of
   * any other sink is never shed.
   */
  ticket?:
    | {
        /** Returns true if the ask must be rejected as overload instead of being started. */
        isTooLate(): boolean;
        onStashed(): void;
        onClosed(): void;
      }
    | undefined;
  resolve(value: unknown): void;
}

/**
 * Receives the values of a stream. The producer may send a value only if the consumer has granted credit for
 * it, which bounds the consumer's buffer.
 */
export interface StreamSink extends Request {
  readonly kind: 'stream';
  /** The number of values that may be sent now. Each call of `next` uses one credit. */
  readonly credit: number;
  /**
   * A hook for the producer, called synchronously when the consumer grants `added` more credit. It must not
   * throw.
   */
  onCredit: ((added: number) => void) | undefined;
  /**
   * Sends one value. Calling it without credit violates the protocol, and ends the stream with
   * ACTOR_BAD_FRAME.
   */
  next(value: unknown): void;
  /** Ends the stream normally, after the values that were already sent. */
  end(): void;
}

/** The maximum length of an ask chain that is sent between nodes. Older links are dropped. */
export const causesMax = 32;

/**
 * Treats a reply as the link between two nodes would.
 * @experimental
 */
export interface ReplyLoopback {
  /** @throws {@link ActorError} if no link can carry the value. */
  value(value: unknown): unknown;
  /** Returns the error that the caller gets. It never throws. */
  error(error: ActorError): ActorError;
}

// Applies the system's interceptors to a handler that runs in a worker thread, which they see as an
// asynchronous handler. The definition's own interceptors run inside the thread, and streams are not wrapped.

import { type HandlerInterceptors, withInterceptors } from '../cell/behaviour.ts';
import { Envelope } from '../contract/envelope.ts';
import { toCallerError } from '../contract/caller-errors.ts';
import { intercepted } from '../contract/interceptor.ts';
import type { Cause, ReplySink, Stage, Withdrawal } from '../contract/reply.ts';
import { type ActorError, isActorError } from '../errors.ts';
import type { ThreadLink, ThreadOwner } from './thread-link.ts';

/** A reply sink between the thread and the caller, which exposes the thread's reply as a promise. */
class ThreadReplySink implements ReplySink {
  readonly result: Promise<unknown>;
  readonly isTell: boolean;
  stage: Stage = 'queued';
  onAbort: ((reason: unknown) => void) | undefined = undefined;
  readonly #callerSink: ReplySink | undefined;
  #resolve: (value: unknown) => void = () => {};
  #reject: (error: unknown) => void = () => {};

  constructor(callerSink: ReplySink | undefined) {
    this.#callerSink = callerSink;
    this.isTell = callerSink === undefined;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    const abort = (reason: unknown): void => this.onAbort?.(reason);
    if (callerSink !== undefined) callerSink.onAbort = abort;
  }

  get kind(): 'ask' {
    return 'ask';
  }

  get key(): string | undefined {
    return this.#callerSink?.key;
  }

  get cause(): Cause | undefined {
    return this.#callerSink?.cause;
  }

  get deadlineMs(): number {
    return this.#callerSink?.deadlineMs ?? Infinity;
  }

  get withdrawn(): Withdrawal | undefined {
    return this.#callerSink?.withdrawn;
  }

  get closed(): boolean {
    return this.#callerSink?.closed === true;
  }

  resolve(value: unknown): void {
    this.#resolve(value);
  }

  /** Rejects with the original error, so that interceptors see what the handler threw. */
  reject(error: ActorError): void {
    this.#reject(isActorError(error, 'ACTOR_REMOTE') && error.cause !== undefined ? error.cause : error);
  }
}

/** Passes a message through the interceptors, and then to the thread. */
export function sendThroughInterceptors(
  interceptors: HandlerInterceptors,
  envelope: Envelope,
  { address, protocol }: ThreadOwner,
  link: ThreadLink,
): void {
  const { method, payload, sender, reply, headers } = envelope;
  if (reply?.kind === 'stream') {
    link.send(envelope);
    return;
  }
  const sink = new ThreadReplySink(reply);
  const view = intercepted(envelope, address, protocol.name);
  const run = (): unknown => {
    link.send(new Envelope(method, payload, sender, sink, headers));
    return sink.result;
  };
  const intercept = withInterceptors(interceptors, view, run);
  const failed = (error: unknown): void => {
    const isPassedOn = isActorError(error) && error.code !== 'ACTOR_REFUSED';
    reply?.reject(isPassedOn ? error : toCallerError(address, method.name, error));
  };
  try {
    Promise.resolve(intercept()).then((value) => reply?.resolve(value), failed);
  } catch (error) {
    failed(error);
  }
}

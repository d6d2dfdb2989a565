// The handlers of an actor as the cell runs them, each with what is known about it. Made once per definition
// and system, and once per `become`.

import type { Actor } from '../contract/actor.ts';
import type { StopReason } from '../contract/event.ts';
import type { Intercepted, Interceptor } from '../contract/interceptor.ts';
import { type Method, methodFor } from '../contract/method.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { MessageCounts, ProtocolCounts } from '../kernel/counts.ts';

export type Handler = (ctx: object, payload: unknown) => unknown;

// The constructor of every `async function`: such a handler runs in the async context from its first call on.
const asyncFunction = (async () => {}).constructor;

export const isAsync = (body: unknown): boolean =>
  typeof body === 'function' && body.constructor === asyncFunction;

/** A definition without its types, which were checked where it was written. */
export interface Definition {
  readonly state?: (args: unknown) => unknown;
  readonly local?: () => unknown;
  readonly apply?: (state: unknown, event: unknown) => unknown;
  readonly receiptsMax?: number;
  readonly onStart?: (ctx: object) => unknown;
  readonly onStop?: (ctx: object, reason: StopReason) => unknown;
  readonly onTerminated?: (ctx: object, ref: ActorRef) => unknown;
}

/** Interceptors of handlers, outermost first. */
export type Around = readonly Pick<Interceptor, 'handle'>[];

/** A handler with the interceptors around it. */
export function surrounded(around: Around, message: Intercepted, run: () => unknown): () => unknown {
  return around.reduceRight((next, interceptor) => () => interceptor.handle?.(message, next), run);
}

/** What an actor does with one kind of message. */
export interface Duty {
  readonly method: Method;
  readonly handler: Handler;
  /** What has become of the messages. */
  readonly counts: MessageCounts;
  /** Whether it is an async function, or inside one, or has returned a promise; undefined where it has not run yet. */
  isPromising: boolean | undefined;
}

export class Behaviour {
  readonly #methods: ReadonlyMap<string, Method>;
  readonly #duties: readonly (Duty | undefined)[];

  constructor(
    actor: Actor,
    on: Readonly<Record<string, unknown>>,
    counts: ProtocolCounts,
    around: Around = [],
  ) {
    const isWrapped = around.some(({ handle }) => isAsync(handle));
    this.#methods = actor.protocol.methods;
    this.#duties = [...this.#methods.values()].map((method) => {
      const handler = on[method.name] as Handler | undefined;
      const isPromising = isWrapped || isAsync(handler) || undefined;
      return handler && { method, handler, counts: counts.of(method.name), isPromising };
    });
  }

  /** Of a message, also of another protocol object. */
  dutyOf(method: Method): Duty | undefined {
    const duty = this.#duties[method.index];
    if (duty?.method === method) return duty;
    return this.#duties[methodFor(this.#methods, method.name, method.kind).index];
  }
}

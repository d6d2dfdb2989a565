// The members that all contexts of a `durable()` entity share. None of them touches stored data, so they keep working
// after a handler has ended.

import { bindOnRead } from '../bound-methods.ts';
import type { CellContext } from '../cell/cell-context.ts';
import type { DurableBaseContext, HandlerRef } from '../contract/durable.ts';
import type { Headers } from '../contract/envelope.ts';
import type { Messages, Protocol } from '../contract/protocol.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Topic } from '../contract/topic.ts';
import { plainCopy, withoutDrafts } from '../draft/plain-copy.ts';
import { isDataInstance } from '../values/value-rule.ts';
import { configError } from '../errors.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import type { Logger } from '../runtime/logger.ts';

export abstract class BaseContext implements DurableBaseContext<Messages, unknown> {
  readonly #context: CellContext;

  static {
    bindOnRead(this, ['now', 'entities', 'publish']);
  }

  /** @param context - the cell's own context, bound to the message */
  constructor(context: CellContext) {
    this.#context = context;
  }

  get self(): ActorRef {
    return this.#context.self;
  }

  get sender(): ActorRef | undefined {
    return this.#context.sender;
  }

  get headers(): Headers | undefined {
    return this.#context.headers;
  }

  get args(): unknown {
    return this.#context.args;
  }

  get path(): string {
    return this.#context.path;
  }

  get entityId(): string {
    return this.#context.entityId as string;
  }

  get epoch(): number | undefined {
    return this.#context.epoch;
  }

  get isOwner(): boolean {
    return this.#context.isOwner;
  }

  get local(): unknown {
    return this.#context.local;
  }

  get log(): Logger {
    return this.#context.log;
  }

  get signal(): AbortSignal {
    return this.#context.signal;
  }

  get stopping(): AbortSignal {
    return this.#context.stopping;
  }

  now(): number {
    return this.#context.now();
  }

  entities<P extends Protocol>(protocol: P): { get(id: string): HandlerRef<P> } {
    // The gate rejects a handler's tell, through whichever ref it is sent.
    return this.#context.entities(protocol) as { get(id: string): HandlerRef<P> };
  }

  copy<T>(value: T): T {
    return plainCopy(value, (one) => (isDataInstance(one) ? { ...one } : one));
  }

  publish<T>(topic: Topic<unknown, T>, value: T): void {
    this.#context.publish(topic, withoutDrafts(value));
  }
}

const noStash = 'Put the request into the state, or refuse it.';

/** The methods that a handler ported from `actor()` may call, each with what to do instead. */
const absentMethods = {
  save: `The state is stored when the handler returns: ${upgradeHint('durable')}.`,
  stash: noStash,
  unstashAll: noStash,
  become: 'Put the mode into the state.',
  work: 'Start background work with ctx.afterCommit().',
};

for (const [name, advice] of Object.entries(absentMethods))
  Object.defineProperty(BaseContext.prototype, name, {
    value: (): never => {
      throw configError(`A durable() entity has no ctx.${name}(). ${advice}`);
    },
  });

// The topics of one session. Nothing waits here: a reader that is behind gets the last value of each topic when it has room again.

import type { User } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import type { ExposedTopic } from '../access/exposures.ts';
import { failureOf, publicError } from '../access/failures.ts';
import { textOf } from '../access/guard.ts';
import type { Broadcast, Broadcasts, Reader } from './broadcasts.ts';
import type { Waiting } from './inbox.ts';
import type { Outbox } from './outbox.ts';

export interface SubscriptionsContext extends AccessContext {
  readonly broadcasts: Broadcasts;
}

interface Subscriber {
  readonly user: User;
  readonly outbox: Outbox;
}

interface Subscription {
  readonly id: number;
  readonly exposed: ExposedTopic;
  readonly key: string;
  readonly broadcast: Broadcast;
  /** Values up to this number came before it. */
  readonly since: number;
}

export class Subscriptions implements Reader {
  readonly #context: SubscriptionsContext;
  readonly #subscriber: Subscriber;
  // A list of exact length: most sessions have one or two, and a map would double what an idle client costs.
  #open: readonly Subscription[] = [];
  #behind: Set<Broadcast> | undefined;

  constructor(context: SubscriptionsContext, subscriber: Subscriber) {
    this.#context = context;
    this.#subscriber = subscriber;
  }

  has(id: number): boolean {
    return this.#open.some((one) => one.id === id);
  }

  async begin(call: Waiting): Promise<void> {
    const { exposures, guard, broadcasts, settings } = this.#context;
    const id = call.frame.head as number;
    try {
      const name = textOf('name of a topic', call.frame.fields['to']);
      const { exposed, key } = exposures.topic(name);
      if (this.#open.length >= settings.topicsMax) {
        const why = `This client has ${settings.topicsMax} subscriptions already.`;
        throw publicError('ACTOR_STREAMS_FULL', why, { retryable: false });
      }
      await guard.topic(exposed, this.#subscriber.user, key);
      if (call.isVoid) return;
      const broadcast = broadcasts.join(name, exposed.topic, this);
      this.#open = this.#open.concat({ id, exposed, key, broadcast, since: broadcast.count });
      this.#subscriber.outbox.write(`{"item":${id},"p":${broadcast.count}}`);
    } catch (error) {
      if (!call.isVoid) this.#fail(id, error);
    }
  }

  hear(broadcast: Broadcast): void {
    const { connection } = this.#subscriber.outbox;
    const { last } = broadcast;
    if (connection === undefined || connection.isFull) (this.#behind ??= new Set()).add(broadcast);
    else if (last !== undefined) connection.send(last.text, last.bytes);
  }

  catchUp(): void {
    const behind = this.#behind;
    this.#behind = undefined;
    for (const broadcast of behind ?? []) this.hear(broadcast);
  }

  /** News are not counted, so nobody knows which of them the last connection has lost. */
  resumed(): void {
    const changed = this.#open.filter(({ broadcast, since }) => (broadcast.last?.n ?? 0) > since);
    this.#behind = new Set(changed.map(({ broadcast }) => broadcast));
  }

  /** Ends those that the user may not have any more. */
  async recheck(): Promise<void> {
    const checks = this.#open.map((subscription) => {
      const { id, exposed, key } = subscription;
      return this.#context.guard.topic(exposed, this.#subscriber.user, key).catch((error: unknown) => {
        if (!this.#open.includes(subscription)) return;
        this.cancel(id);
        this.#fail(id, error);
      });
    });
    await Promise.all(checks);
  }

  cancel(id: number): void {
    const broadcast = this.#open.find((one) => one.id === id)?.broadcast;
    if (broadcast === undefined) return;
    this.#open = this.#open.filter((one) => one.id !== id);
    if (this.#open.some((one) => one.broadcast === broadcast)) return;
    this.#behind?.delete(broadcast);
    this.#context.broadcasts.leave(broadcast, this);
  }

  end(): void {
    for (const { id } of this.#open) this.cancel(id);
  }

  #fail(id: number, error: unknown): void {
    this.#subscriber.outbox.write(JSON.stringify({ error: id, ...failureOf(error) }));
  }
}

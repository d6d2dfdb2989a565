// Implements `outbox` of the fake database, which inserts its messages into the queue of its store.

import type {
  Arguments,
  AskSpec,
  CanRefuse,
  Messages,
  RunTags,
  StateStore,
  SubjectOption,
  TellSpec,
} from '@actor/core';
import { type NewMessage, TaggedJson } from '@actor/core/plugin';
import { currentProcess } from './simulated-date.ts';

/** Queues messages for one entity or workflow run, like `SqlOutbox` from @actor/postgres. */
export type FakeOutbox<M extends Messages> = {
  /** The methods that enqueue a message, one for each tell of the protocol that declares no refusal. */
  readonly tell: {
    readonly [
      K in keyof M as M[K] extends TellSpec<unknown> ? (CanRefuse<M[K]> extends true ? never : K) : never
    ]: M[K] extends TellSpec<infer P, unknown, unknown> ? FakeEnqueue<P> : never;
  };
} & (M extends { readonly run: AskSpec<infer Input, unknown, unknown, unknown, unknown> }
  ? {
      /** Starts the workflow run with this input. */
      readonly start: (...args: Arguments<Input, RunTags>) => Promise<void>;
    }
  : unknown);

/** A function that queues a message with the payload type `P`. A `void` payload may be omitted. */
export type FakeEnqueue<P> = (...args: Arguments<P, SubjectOption>) => Promise<void>;

export type PendingMessage = Pick<NewMessage, 'receiver' | 'content'>;

/** The sender that `postgres()` gives to the messages of SQL transactions. */
const sqlTransactionSenderKey = '$sql';
const contentSerializer = new TaggedJson();

/** Inserts messages into a store's queue. Only a fenced write can do that, so each insert saves an internal key. */
export class QueueWriter {
  readonly #store: StateStore;
  #lastInsert: Promise<unknown> = Promise.resolve();

  constructor(store: StateStore) {
    this.#store = store;
  }

  insert(messages: readonly PendingMessage[]): Promise<void> {
    const inserted = this.#lastInsert.then(() => this.#write(messages));
    this.#lastInsert = inserted.catch(() => {});
    return inserted;
  }

  async #write(messages: readonly PendingMessage[]): Promise<void> {
    await this.#store.start();
    const version = (await this.#store.load(sqlTransactionSenderKey, 1)).fence.version + 1;
    const send = messages.map((one, at) => ({
      ...one,
      id: `sql-${version}-${at}`,
      sender: sqlTransactionSenderKey,
      sentMs: currentProcess()?.wallMs() ?? 0,
    }));
    const changes = { send, consume: [], items: [] };
    await this.#store.save(
      sqlTransactionSenderKey,
      contentSerializer.encode(version),
      { epoch: 1, version },
      { changes },
    );
  }
}

// Connects the entities of one type to the node's outbox. It notifies the receivers when such an entity has stored
// messages, and chooses the queues that the entity's inbox reads.

import type { ActorError, Collection, Logger, Runtime } from '@actor/core';
import { LogThrottle, type NewMessage } from '@actor/core/plugin';
import { KeyArchivePolicy } from '../deduplication/key-archive-policy.ts';
import { isNonEntityKey } from '../persistence/entity-key.ts';
import type { StateFormat } from '../persistence/state-format.ts';
import type { QueueStore, StoreAdapter } from '../persistence/store-adapter.ts';
import type { BacklogGuard } from './backlog-guard.ts';
import { LocalFailures } from './local-failures.ts';
import type { MessageCodec } from './message-codec.ts';
import type { MessageVersions } from './message-versions.ts';
import type { QueueSearch } from './queue-search.ts';
import { parseSource, type SourceQueue } from './queue-source.ts';
import type { ReplyWindows } from '../deduplication/reply-windows.ts';
import type { RetentionClock } from '../deduplication/retention-clock.ts';
import type { TypeContext } from '../context/type-context.ts';

/** The part of the outbox that all entity types of a node share. */
export interface NodeOutbox {
  readonly codec: MessageCodec;
  readonly versions: MessageVersions;
  /** True if this node hosts every entity type of the cluster, and none of them has a store on each node. */
  readonly canReadAllQueues: boolean;
  /** Tells the owner of the receiver that messages wait in the queue `source`. Returns false if there is no owner. */
  notify(receiver: string, source: string): boolean;
  queueOf(source: string): SourceQueue;
  localStoreOf(source: string): StoreAdapter | undefined;
  /** Returns undefined until the scan of the store's queue has started. */
  backlogOf(store: StoreAdapter): BacklogGuard | undefined;
  /**
   * Resolves with the queues that may hold a matching message, or with undefined if one could not be searched.
   * A peer searches only the stores that this node can't read.
   */
  searchQueues(search: QueueSearch, asksPeers: boolean): Promise<readonly string[] | undefined>;
}

interface EntityTypeOutboxOptions extends TypeContext {
  readonly store: StoreAdapter;
  /** The name of the store's queue. */
  readonly source: string;
  readonly payloads: StateFormat;
  readonly replyWindows: ReplyWindows;
  readonly clock: RetentionClock;
}

/** The shortest time between two log lines about the same recurring failure. */
export const logIntervalMs = 60_000;

export class EntityTypeOutbox {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Limits the errors about stuck inboxes, which the periodic queue scan would repeat every few seconds. */
  readonly stuckLog: LogThrottle;
  readonly codec: MessageCodec;
  readonly versions: MessageVersions;
  /** The format of collection items. */
  readonly payloads: StateFormat;
  readonly keyPolicy: KeyArchivePolicy;
  readonly replyWindows: ReplyWindows;
  /**
   * The errors of messages that have failed permanently, by message id. An error is held here if the entity
   * stopped before it could store the failure. The entity's next activation on this node then stores it,
   * without running the handler again.
   */
  readonly finalErrors: Map<string, ActorError> = new Map();
  readonly localFailures: LocalFailures;
  readonly #node: NodeOutbox;
  readonly #store: StoreAdapter;
  readonly #ownSource: string;
  readonly #context: Pick<TypeContext, 'type' | 'ownership'>;
  #writeIdPrefix: string | undefined;
  #writeCount = 0;

  constructor(node: NodeOutbox, options: EntityTypeOutboxOptions) {
    const { store, runtime, logger } = options;
    this.#node = node;
    this.#context = options;
    this.#store = store;
    this.#ownSource = options.source;
    this.runtime = runtime;
    this.logger = logger;
    this.stuckLog = new LogThrottle(runtime, logIntervalMs);
    this.localFailures = new LocalFailures(runtime);
    this.codec = node.codec;
    this.versions = node.versions;
    this.payloads = options.payloads;
    this.replyWindows = options.replyWindows;
    this.keyPolicy = new KeyArchivePolicy(options);
  }

  /** Returns an id that no other write of any node has. It counts, because a random draw for each write is slow. */
  nextWriteId(): string {
    this.#writeIdPrefix ??= Buffer.from(this.runtime.randomBytes(9)).toString('base64url');
    return this.#writeIdPrefix + (this.#writeCount += 1).toString(36);
  }

  /** Returns the queue and items of the entity's store, or undefined if the store has none. */
  queueStore(): QueueStore | undefined {
    return this.#store.queueStore;
  }

  /** Tells the leader which version of a collection this node uses, so that its items don't move to older code. */
  announceCollection({ name, version = 1 }: Collection<unknown>): void {
    const { type, ownership } = this.#context;
    if (version > 1) ownership.announceFormat?.(type, `collection:${name}`, version);
  }

  isBacklogFull(receiver: string, sender: string): boolean {
    return this.#node.backlogOf(this.#store)?.isFull(receiver, sender) === true;
  }

  /** Called after a write has inserted these messages. */
  onSent(messages: readonly NewMessage[]): void {
    const backlog = this.#node.backlogOf(this.#store);
    for (const { receiver } of messages) {
      if (isNonEntityKey(receiver)) continue;
      backlog?.recordSend(receiver);
      this.#node.notify(receiver, this.#ownSource);
    }
  }

  notify(receiver: string, source: string): void {
    this.#node.notify(receiver, source);
  }

  /** Returns the queues (sources) to read when the entity is notified of a message in `source`. */
  sourcesToRead(source: string): readonly string[] {
    const store = this.#store;
    const ownSource = this.#ownSource;
    if (source === ownSource) return [source];
    const sourceStore = this.#node.localStoreOf(source);
    if (sourceStore !== undefined) return [isSameStore(sourceStore, store) ? ownSource : source];
    // This node doesn't host the sender's entity type, so it can't tell whether the sender and the
    // receiver use the same store. Look in the receiver's own store first. If the message is there, the
    // receiver's save can also delete it, and no separate write is needed.
    const mayBeOwn =
      store.scope === 'cluster' && store.queueStore && parseSource(source).nodeId === undefined;
    return mayBeOwn ? [ownSource, source] : [source];
  }

  queueOf(source: string): SourceQueue {
    return (source === this.#ownSource && this.#store.queueStore?.queue) || this.#node.queueOf(source);
  }

  /**
   * Returns true if the entity's own writes can delete the messages of this source. The result is a promise
   * until the store has been checked.
   */
  isOwnStore(source: string): boolean | Promise<boolean> {
    const store = this.#store;
    return source === this.#ownSource && (store.isKnownToAcceptChanges || store.supportsOutbox());
  }

  /** Resolves with true if any queue in the cluster may hold a matching message. */
  async searchQueues(search: QueueSearch): Promise<boolean> {
    const sources = await this.#node.searchQueues(search, true);
    for (const source of sources ?? []) this.#node.notify(search.receiver, source);
    return sources?.length !== 0;
  }

  /** Resolves with true if a message that was sent before `sentBeforeMs` may wait for the entity in any queue. */
  async mayHaveEarlierMessage(
    receiver: string,
    sentBeforeMs: number,
    exceptIds: readonly string[],
  ): Promise<boolean> {
    // The receiver is not notified: the message may be waiting for a retry, and each load would search again.
    const search = { receiver, sentBeforeMs, exceptIds };
    return (await this.#node.searchQueues(search, !this.#node.canReadAllQueues))?.length !== 0;
  }
}

export const isSameStore = (a: StoreAdapter, b: StoreAdapter): boolean =>
  a === b || (a.group !== undefined && a.group === b.group);

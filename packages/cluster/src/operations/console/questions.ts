// The requests that the `@actor/ops` console sends to a cluster, and their replies. All of them are plain JSON, because they are sent
// between nodes and to a browser.

import type { NodeId } from '@actor/core';
import type { RunOutline } from '../../entity-engine/context/entity-type-hooks.ts';
import type { PendingWork } from '../../entity-engine/context/pending-work.ts';
import type { WorkRequest } from '../work/subject-work.ts';

/**
 * An application value converted to JSON for display. It uses the type tags of payloads, such as `{ "$date": "…" }`, and three more:
 * `$more` gives the number of omitted items, `$opaque` replaces a value that can't be serialized, and `$hidden` replaces a value that the
 * `inspect` option hides.
 * @experimental
 */
export type Shown = unknown;

/**
 * The type and id of an entity.
 * @experimental
 */
export interface ConsoleEntity {
  readonly kind: string;
  readonly id: string;
}

/**
 * The request and reply types of each console operation, keyed by its name.
 * @experimental
 */
export interface ConsoleQuestions {
  readonly kind: { readonly question: { readonly kind: string }; readonly answer: KindDescription };
  readonly find: {
    /**
     * The arguments for the entity type's `find()` method. In `where`, values such as dates are written as
     * tags, like `{ "$date": "…" }`.
     */
    readonly question: {
      readonly kind: string;
      readonly where?: object | undefined;
      readonly orderBy?: string | undefined;
      readonly descending?: boolean | undefined;
      readonly after?: string | undefined;
      /** The size of the page: 50 by default, and at most 1,000. */
      readonly limit?: number | undefined;
    };
    readonly answer: {
      readonly lists: readonly (readonly string[])[];
      /**
       * Hints for choosing the input controls of a search form. A field may be missing, and may also have
       * values of other types.
       */
      readonly types: Readonly<Record<string, FieldType>>;
      readonly items: readonly { readonly id: string; readonly fields: Readonly<Record<string, Shown>> }[];
      readonly next?: string | undefined;
      /** The number of matching entities. Undefined if counting took too long. */
      readonly total?: number | undefined;
      /** The error message, if the query is invalid. */
      readonly why?: string | undefined;
    };
  };
  readonly count: {
    readonly question: { readonly kind: string; readonly where?: object | undefined };
    readonly answer: number;
  };
  readonly entity: {
    /**
     * The entity to describe. Its state is truncated at about 200,000 characters, at one million with `isWhole`, or at
     * 1,000 with `isBrief`.
     */
    readonly question: ConsoleEntity & {
      readonly isWhole?: boolean | undefined;
      readonly isBrief?: boolean | undefined;
    };
    readonly answer: EntityDescription;
  };
  /** Returns those of up to 100 workflow runs that were cancelled, and have not finished undoing their steps. */
  readonly undoingRuns: {
    readonly question: { readonly kind: string; readonly ids: readonly string[] };
    readonly answer: readonly string[];
  };
  readonly history: {
    /**
     * Requests one page of an entity's history: the last
     * `limit` events whose sequence numbers are below `before`.
     */
    readonly question: ConsoleEntity & {
      readonly before?: number | undefined;
      readonly limit?: number | undefined;
    };
    readonly answer: EntityHistory;
  };
  readonly reminders: {
    /** Requests the reminders of one entity, or of all entities of the type if `id` is omitted. */
    readonly question: { readonly kind: string; readonly id?: string | undefined };
    /** The reminders, with failed ones first and the rest ordered by due time. */
    readonly answer: { readonly reminders: readonly ShownReminder[]; readonly isCut: boolean };
  };
  readonly errors: {
    /** Requests the recent errors of one entity or entity type, or of all actors if `kind` is omitted. */
    readonly question: { readonly kind?: string | undefined; readonly id?: string | undefined };
    /** The errors, the newest first, and the nodes that did not reply. */
    readonly answer: { readonly errors: readonly ShownError[]; readonly missing: readonly NodeId[] };
  };
  readonly call: {
    readonly question: ConsoleEntity & ConsoleMessage;
    readonly answer: CallOutcome;
  };
  /** Sends a tell, or an ask of a `durable()` entity, through `reliable()`. */
  readonly reliableCall: {
    readonly question: ConsoleEntity & ConsoleMessage & { readonly key: string };
    readonly answer: CallOutcome;
  };
  readonly remind: {
    readonly question: ConsoleEntity & ConsoleMessage & { readonly name: string; readonly time: object };
    readonly answer: null;
  };
  readonly forget: { readonly question: ConsoleEntity & { readonly name: string }; readonly answer: null };
  /** Retries or discards the occurrence that a list of failed work names. The answer is false if it is gone. */
  readonly resolveReminder: {
    readonly question: ConsoleEntity & {
      readonly name: string;
      readonly occurrence: string;
      readonly discards: boolean;
    };
    readonly answer: boolean;
  };
  readonly collection: {
    /** Requests a page of an entity's saved collection: the one called `name`, or else the first one. */
    readonly question: ConsoleEntity & {
      readonly name?: string | undefined;
      readonly after?: string | undefined;
      /** The size of the page: 20 by default, and at most 100. */
      readonly limit?: number | undefined;
    };
    readonly answer: {
      /** The names of the entity's first 100 collections that have items. */
      readonly names: readonly string[];
      /** The collection that the items belong to. Undefined if the entity has none. */
      readonly name?: string | undefined;
      /** The items in the order of their keys. Undefined if the entity type's `inspect` option hides them. */
      readonly items?: readonly { readonly key: string; readonly value: Shown }[] | undefined;
      readonly next?: string | undefined;
      /** The reason why the collections can't be read. */
      readonly why?: string | undefined;
    };
  };
  readonly pendingMessages: {
    /** Requests a page of the outbox messages that wait for an entity in one store. */
    readonly question: ConsoleEntity & OutboxPageRequest;
    readonly answer: OutboxMessagePage;
  };
  readonly postponedMessages: {
    /** Requests a page of the messages that wait for a retry in one store, for all receivers. */
    readonly question: Omit<OutboxPageRequest, 'after'> & { readonly after?: string | undefined };
    /** Even an empty page may have a `next` cursor. */
    readonly answer: { readonly messages: readonly ShownOutboxMessage[]; readonly next?: string | undefined };
  };
  /** Makes a pending message due now. The answer is false if the message no longer exists. */
  readonly retryMessage: {
    /** With `isExtra`, the attempt doesn't count, and the remaining attempts keep their times. */
    readonly question: ConsoleEntity & OutboxMessageRef & { readonly isExtra?: boolean | undefined };
    readonly answer: boolean;
  };
  readonly deadLetters: { readonly question: OutboxPageRequest; readonly answer: OutboxMessagePage };
  /** Queues a dead letter for its receiver again. The answer is false if the dead letter no longer exists. */
  readonly retryDeadLetter: { readonly question: OutboxMessageRef; readonly answer: boolean };
  /** Lists a page of work. An item has only `kind` and `type` if its type is hidden or has no host. */
  readonly findWork: {
    readonly question: WorkRequest;
    readonly answer: {
      readonly items: readonly (PendingWork | Pick<PendingWork, 'kind' | 'type'>)[];
      /** With `allowsGaps`, a sentence for each node, store or type that this page has skipped. */
      readonly gaps?: readonly string[] | undefined;
      readonly next?: string | undefined;
    };
  };
  /** Erases a page of a subject's work. The erasure is complete when the answer has no `next`. */
  readonly eraseWork: {
    readonly question: WorkRequest;
    readonly answer: { readonly next?: string | undefined };
  };
  /** Deletes a dead letter. The answer is false if it no longer exists. */
  readonly deleteDeadLetter: { readonly question: OutboxMessageRef; readonly answer: boolean };
}

/**
 * Selects a page of the outbox messages in a store.
 * @experimental
 */
export interface OutboxPageRequest {
  /** The store, named as in {@link OutboxInspection.store}. */
  readonly store: string;
  /** The `next` field of the previous page. */
  readonly after?: number | undefined;
  /** The size of the page: 20 by default, and at most 100. */
  readonly limit?: number | undefined;
}

/**
 * A page of outbox messages, the oldest first.
 * @experimental
 */
export interface OutboxMessagePage {
  readonly messages: readonly ShownOutboxMessage[];
  readonly next?: number | undefined;
}

/**
 * Identifies an outbox message in a store.
 * @experimental
 */
export interface OutboxMessageRef {
  readonly store: string;
  readonly messageId: string;
}

/**
 * A pending outbox message or a dead letter, prepared for display.
 * @experimental
 */
export interface ShownOutboxMessage {
  readonly messageId: string;
  /** The sender as `type/id`, or `$sql` for a message that was inserted with SQL. */
  readonly sender: string;
  /** The receiver as `type/id`. */
  readonly receiver: string;
  /** Undefined if the message can't be decoded, or if its receiver's type has `inspect: false`. */
  readonly message?: ShownMessage | undefined;
  /** When the message was sent. For a dead letter, this is the time of the final failure. */
  readonly sentMs: number;
  /** The number of failed attempts of a pending message. */
  readonly attempts: number;
  /** The time of the next attempt. Undefined unless a pending message has failed and waits for a retry. */
  readonly dueMs?: number | undefined;
  /** Why a dead letter failed. `name` is an error code or the name of a refusal. `inspect` may hide `details`. */
  readonly failure?: { readonly name: string; readonly details?: unknown } | undefined;
}

/**
 * A message that an operator sends to an entity.
 * @experimental
 */
export interface ConsoleMessage {
  readonly message: string;
  /** The payload as JSON, with type tags for values such as dates. */
  readonly payload?: unknown;
  /** The name of the sender. The handler can read it from the `operator` header. */
  readonly operator?: string | undefined;
}

/**
 * The type of an indexed field.
 * @experimental
 */
export type FieldType = 'string' | 'number' | 'boolean' | 'date';

export type ConsoleOperation = keyof ConsoleQuestions;
export type ConsoleRequest<N extends ConsoleOperation> = ConsoleQuestions[N]['question'];
export type ConsoleReply<N extends ConsoleOperation> = ConsoleQuestions[N]['answer'];

/**
 * The description of an entity type.
 * @experimental
 */
export interface KindDescription {
  readonly protocol: string;
  /** How much of the entities' data the console may show, as set by the entity type's `inspect` option. */
  readonly shows: 'all' | 'some' | 'nothing';
  readonly hasStore: boolean;
  readonly hasEvents: boolean;
  /** True if the type is defined with `durable()`. Absent otherwise. */
  readonly isDurable?: boolean | undefined;
  /** The id of the only instance, if the type is a singleton. */
  readonly onlyId?: string | undefined;
  readonly messages: readonly {
    readonly name: string;
    readonly kind: 'tell' | 'ask' | 'stream';
    /** True for a view, whose `kind` is `stream`. */
    readonly isView?: boolean | undefined;
    /**
     * The JSON Schema of the payload. A value that must be written as a tag, such as `{ "$date": "…" }`, has
     * the extra keyword `tag` with the tag's name.
     */
    readonly schema?: Readonly<Record<string, unknown>> | undefined;
  }[];
}

/**
 * A message, prepared for display.
 * @experimental
 */
export interface ShownMessage {
  readonly name: string;
  readonly payload?: unknown;
}

/**
 * A state prepared for display, or the reason why it is unavailable.
 * @experimental
 */
export type ShownState = { readonly state: Shown } | { readonly why: string };

/**
 * A snapshot of one entity.
 * @experimental
 */
export interface EntityDescription {
  /** The node that owns the entity. Undefined while the entity has no owner. */
  readonly nodeId?: NodeId | undefined;
  /** The lifecycle status of the entity. `unknown` means that the reply came from a node other than the owner. */
  readonly status: 'unloaded' | 'loading' | 'loaded' | 'ending' | 'unknown';
  /** The message that the entity is currently handling. */
  readonly inHand?: ShownMessage | undefined;
  /** The number of queued messages. */
  readonly waiting: number;
  /** The next messages that the entity will handle, at most 20. */
  readonly next: readonly ShownMessage[];
  /** The in-memory state, if the entity is active. */
  readonly live?: ShownState | undefined;
  /** The persisted state, which the entity would have after a reactivation. */
  readonly saved: ShownState;
  /** The version of the persisted state, which increases with each write. */
  readonly version: number;
  /** The outline of the persisted state, if the entity is a workflow run. */
  readonly run?: RunOutline | undefined;
}

/**
 * A page of an entity's events.
 * @experimental
 */
export interface EntityHistory {
  /** Where the history starts: at the entity's first event, or at its last snapshot (`saved`). */
  readonly since: 'start' | 'saved';
  /** The events of this page, the oldest first. */
  readonly steps: readonly HistoryStep[];
  /** The state after the last event of this page. */
  readonly after: ShownState;
  /** A warning that explains why the replayed states may differ from those that the entity really had. */
  readonly caveat?: string | undefined;
}

/**
 * One event of an entity, and the changes that it made to the state.
 * @experimental
 */
export interface HistoryStep {
  /** The position of the event in the history, starting at 1. */
  readonly number: number;
  readonly atMs?: number | undefined;
  /** The value of the event's `type` or `kind` field. */
  readonly name?: string | undefined;
  readonly event: Shown;
  /**
   * The changes that the event made to the state. `before` is absent for a value that was added, and `after`
   * for one that was removed.
   */
  readonly changes: readonly { readonly path: string; readonly before?: unknown; readonly after?: unknown }[];
  /** True if the list of changes may be incomplete. */
  readonly isCut: boolean;
}

/**
 * A reminder, prepared for display.
 * @experimental
 */
export interface ShownReminder {
  readonly id: string;
  readonly name: string;
  readonly message: ShownMessage;
  /** The next due time. Undefined if the reminder has failed, and no attempt is planned. */
  readonly dueMs?: number | undefined;
  readonly cron?: string | undefined;
  readonly timezone?: string | undefined;
  readonly failures: number;
  readonly failure?: string | undefined;
}

/**
 * An error that an actor threw, prepared for display.
 * @experimental
 */
export interface ShownError {
  readonly nodeId: NodeId;
  readonly protocol: string;
  readonly message?: string | undefined;
  readonly actor: string;
  readonly atMs: number;
  /** The code of an `ActorError`, or the name of any other error. */
  readonly name: string;
  /** The error message. Undefined if an entity type's `inspect` option redacts it. */
  readonly text?: string | undefined;
  /**
   * The stack traces of the error and its causes. Undefined if an entity type's `inspect` option redacts
   * them.
   */
  readonly stack?: string | undefined;
}

/**
 * The result of sending a message from the console.
 * @experimental
 */
export type CallOutcome =
  /** The handler has finished. The answer to a tell is undefined. */
  | { readonly kind: 'answered'; readonly answer: Shown }
  /** The first values of a stream. */
  | { readonly kind: 'streamed'; readonly values: readonly Shown[]; readonly isOver: boolean }
  | {
      readonly kind: 'failed';
      readonly code: string;
      readonly why: string;
      /** The details that the handler attached when it refused the message. Set only for ACTOR_REFUSED. */
      readonly details?: unknown;
      readonly mayHaveRun: boolean;
    };

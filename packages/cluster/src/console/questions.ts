// What the console of `@actor/ops` asks a cluster, and what it is told. All of it is plain JSON: it travels between nodes, and to a browser.

import type { NodeId } from '@actor/core';

/**
 * A value of the program as JSON, with the tags of payloads (`{ "$date": "…" }`) and three more: `$more` stands for so many parts that were
 * left out, `$opaque` for what can't be written, and `$hidden` for what `inspect` keeps back.
 * @experimental
 */
export type Shown = unknown;

/** @experimental */
export interface ConsoleEntity {
  readonly kind: string;
  readonly id: string;
}

/**
 * By the name of each question.
 * @experimental
 */
export interface ConsoleQuestions {
  readonly kind: { readonly question: { readonly kind: string }; readonly answer: KindDescription };
  readonly find: {
    /** As `find()` of the entities takes it, with the tags of payloads in `where`. */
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
      /** Of the fields that have a value in one of the first entities. */
      readonly types: Readonly<Record<string, FieldType>>;
      readonly items: readonly { readonly id: string; readonly fields: Readonly<Record<string, Shown>> }[];
      readonly next?: string | undefined;
      /** Undefined where counting takes too long. */
      readonly total?: number | undefined;
      /** What is wrong with the query. */
      readonly why?: string | undefined;
    };
  };
  readonly count: {
    readonly question: { readonly kind: string; readonly where?: object | undefined };
    readonly answer: number;
  };
  readonly entity: {
    /** A state is cut at about 200,000 characters; with `isWhole` at a million. */
    readonly question: ConsoleEntity & { readonly isWhole?: boolean | undefined };
    readonly answer: EntityDescription;
  };
  readonly history: {
    /** The last `limit` events whose numbers are below `before`. */
    readonly question: ConsoleEntity & {
      readonly before?: number | undefined;
      readonly limit?: number | undefined;
    };
    readonly answer: EntityHistory;
  };
  readonly reminders: {
    /** Without an id, those of all entities. */
    readonly question: { readonly kind: string; readonly id?: string | undefined };
    /** Failed ones first, then by their time. */
    readonly answer: { readonly reminders: readonly ShownReminder[]; readonly isCut: boolean };
  };
  readonly errors: {
    /** Without `kind`, of all actors. */
    readonly question: { readonly kind?: string | undefined; readonly id?: string | undefined };
    /** The newest first; and the nodes that did not tell. */
    readonly answer: { readonly errors: readonly ShownError[]; readonly missing: readonly NodeId[] };
  };
  readonly call: {
    readonly question: ConsoleEntity & ConsoleMessage;
    readonly answer: CallOutcome;
  };
  readonly remind: {
    readonly question: ConsoleEntity & ConsoleMessage & { readonly name: string; readonly time: object };
    readonly answer: null;
  };
  readonly forget: { readonly question: ConsoleEntity & { readonly name: string }; readonly answer: null };
}

/** @experimental */
export interface ConsoleMessage {
  readonly message: string;
  /** JSON with the tags of payloads. */
  readonly payload?: unknown;
  /** Who sends it. A handler finds this in the header `operator`. */
  readonly operator?: string | undefined;
}

/** @experimental */
export type FieldType = 'string' | 'number' | 'boolean' | 'date';

export type QuestionName = keyof ConsoleQuestions;
export type Question<N extends QuestionName> = ConsoleQuestions[N]['question'];
export type Answer<N extends QuestionName> = ConsoleQuestions[N]['answer'];

/** @experimental */
export interface KindDescription {
  readonly protocol: string;
  /** By the option `inspect`. */
  readonly shows: 'all' | 'some' | 'nothing';
  readonly hasStore: boolean;
  readonly hasEvents: boolean;
  /** Of a singleton. */
  readonly onlyId?: string | undefined;
  readonly messages: readonly {
    readonly name: string;
    readonly kind: 'tell' | 'ask' | 'stream';
    /** The JSON Schema of the payload. `tag` in it names the tag that a value needs. */
    readonly schema?: Readonly<Record<string, unknown>> | undefined;
  }[];
}

/** @experimental */
export interface ShownMessage {
  readonly name: string;
  readonly payload?: unknown;
}

/**
 * A state, or why there is none to show.
 * @experimental
 */
export type ShownState = { readonly state: Shown } | { readonly why: string };

/** @experimental */
export interface EntityDescription {
  /** Its owner; undefined while it has none. */
  readonly nodeId?: NodeId | undefined;
  /** `unknown`: another node than its owner has answered. */
  readonly status: 'unloaded' | 'loading' | 'loaded' | 'ending' | 'unknown';
  readonly inHand?: ShownMessage | undefined;
  /** How many messages wait, and the first of them. */
  readonly waiting: number;
  readonly next: readonly ShownMessage[];
  /** In its memory, while it is loaded. */
  readonly live?: ShownState | undefined;
  /** What it would come back with. */
  readonly saved: ShownState;
  /** Counts its writes. */
  readonly version: number;
}

/** @experimental */
export interface EntityHistory {
  /** `saved`: the events are those since the last saved state. */
  readonly since: 'start' | 'saved';
  /** The oldest first. */
  readonly steps: readonly HistoryStep[];
  /** After the last of them. */
  readonly after: ShownState;
  /** Why the states may not be those that the entity had. */
  readonly caveat?: string | undefined;
}

/** @experimental */
export interface HistoryStep {
  /** From 1. */
  readonly number: number;
  readonly atMs?: number | undefined;
  /** Its `type` or `kind`. */
  readonly name?: string | undefined;
  readonly event: Shown;
  /** A side is missing where the state had nothing at the path. */
  readonly changes: readonly { readonly path: string; readonly before?: unknown; readonly after?: unknown }[];
  /** There may be more changes. */
  readonly isCut: boolean;
}

/** @experimental */
export interface ShownReminder {
  readonly id: string;
  readonly name: string;
  readonly message: ShownMessage;
  /** Undefined when it has failed and is not tried again. */
  readonly dueMs?: number | undefined;
  readonly cron?: string | undefined;
  readonly timezone?: string | undefined;
  readonly failures: number;
  readonly failure?: string | undefined;
}

/** @experimental */
export interface ShownError {
  readonly nodeId: NodeId;
  readonly protocol: string;
  readonly message?: string | undefined;
  readonly actor: string;
  readonly atMs: number;
  /** Of its class, or its code. */
  readonly name: string;
  /** Its message, and its stack with those of its causes; undefined where `inspect` keeps them back. */
  readonly text?: string | undefined;
  readonly stack?: string | undefined;
}

/** @experimental */
export type CallOutcome =
  | { readonly kind: 'answered'; readonly answer: Shown }
  /** Of a tell: `accepted`, or why it was not. */
  | { readonly kind: 'sent'; readonly result: string }
  /** The first values of a stream. */
  | { readonly kind: 'streamed'; readonly values: readonly Shown[]; readonly isOver: boolean }
  | {
      readonly kind: 'failed';
      readonly code: string;
      readonly why: string;
      /** What a refusal tells. */
      readonly details?: unknown;
      readonly mayHaveRun: boolean;
    };

// What nodes ask each other to find entities. A request travels as the message `$query` to an id of the shard that it is about, where the
// owner answers it and begins no entity. Both ways it is JSON text, since not every serializer knows dates and bytes.

import { TaggedJson } from '@actor/core/plugin';
import type { Plan, Query } from './plan.ts';

/** The feature of a node that knows `$query`. */
export const entityQueries = 'entity-queries';

/** What a program asks. */
export type Question =
  | { readonly kind: 'find' | 'count'; readonly query: Query }
  | { readonly kind: 'exists'; readonly id: string }
  | { readonly kind: 'lists' };

/** The part of an owner in an answer, where each node has a store of its own. Without a limit it counts. */
export interface Part {
  readonly kind: 'part';
  readonly plan: Plan;
  readonly shards: readonly number[];
  readonly limit: number | undefined;
  /** The state version of the caller. Earlier releases don't send it. */
  readonly stateVersion?: number | undefined;
  /** Earlier releases don't send it. */
  readonly allowIncomplete?: boolean | undefined;
}

/** `stored`: whether the owner's own store has the entity, and `state`: what it has. `announce`: its row is about to be written from outside. */
export type Request =
  | Question
  | Part
  | { readonly kind: 'stored' | 'state' | 'announce'; readonly id: string };

export const toText = (value: unknown): string => Buffer.from(new TaggedJson().encode(value)).toString();

export const fromText = (text: string): unknown => new TaggedJson().decode(Buffer.from(text));

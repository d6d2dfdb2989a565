// A kind of entities as the shard table knows it. Kinds stand in the log and in snapshots, where nodes of several versions read them.

import type { Metadata } from '@actor/core';

/** What all nodes agree on about entities of one contract. */
export interface Kind {
  readonly name: string;
  readonly shards: number;
  /** Only nodes with this metadata own shards of it. */
  readonly where: Metadata;
  /** The consensus group that keeps their states: each node takes part in it, whether it takes entities in or not. */
  readonly group?: string | undefined;
}

/** The names of the kinds that a change is about; undefined when it may be about all. */
export type ChangedKinds = ReadonlySet<string> | undefined;

export const noKinds: ReadonlySet<string> = new Set();

// A node as the shard table knows it. Hosts stand in the log and in snapshots, where nodes of several versions read them.

import type { Metadata, NodeId } from '@actor/core';

/** Where a process listens. */
export interface Seat {
  /** See `Runtime.machine`. */
  readonly machine: string;
  readonly host: string;
  readonly port: number;
  /** Tells the process from all others. */
  readonly process: string;
}

/** A node, in one of its lives, that takes entities in. */
export interface Host {
  /** The log's index of its entry: no two entries have the same, also of one node. */
  readonly id: number;
  readonly nodeId: NodeId;
  readonly incarnation: number;
  /** Where its actors are reached, scheme included. */
  readonly origin: string;
  readonly metadata: Metadata;
  /** The version of the program that it runs. */
  readonly appVersion: string;
  /** The latest version of the table's commands that it knows. */
  readonly knows: number;
  /** The kinds of entities that it has the code of. */
  readonly kinds: readonly string[];
  /** Up to which version its program can read their states, where that is not the first one. */
  readonly stateVersions?: Readonly<Record<string, number>> | undefined;
  /** Where its process listens, for the next one. The first release leaves it out, and keeps it. */
  readonly seat?: Seat | undefined;
  /** It reports its load to the leader. Earlier releases leave it out, and keep it. */
  readonly tellsLoad?: boolean | undefined;
  /** The `leaseMs` of its config. Earlier releases leave it out, and keep it. */
  readonly leaseMs?: number | undefined;
}

export function stateVersionOf({ stateVersions }: Pick<Host, 'stateVersions'>, kind: string): number {
  return stateVersions?.[kind] ?? 1;
}

const kindSets = new WeakMap<readonly string[], ReadonlySet<string>>();

/** Whether the host has the code of the kind. It is asked for each of hundreds. */
export function hasKind({ kinds }: Pick<Host, 'kinds'>, kind: string): boolean {
  let names = kindSets.get(kinds);
  if (names === undefined) kindSets.set(kinds, (names = new Set(kinds)));
  return names.has(kind);
}

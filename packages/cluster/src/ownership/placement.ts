// Which shard should be where: pure, from the table and the hosts that are well. Shards stay where they are unless that is
// unfair by more than one, or their load calls for a move, and few move at once.

import type { Metadata } from '@actor/core';
import { homeOf } from '@actor/core/plugin';
import type { Shard } from './shard-table.ts';
import type { Kind } from './kind.ts';
import { hasKind, type Host, stateVersionOf } from './host.ts';
import type { Move } from './table-command.ts';

/** Shards of one kind that may be on their way at a time. */
export const movesMax = 8;

/** `forced`: the shard has no owner, or one that may not keep it. */
export type MoveReason = 'load' | 'count' | 'forced';

/** What load has to say about placement. */
export interface Scales {
  /** Moves that even the load out; each if the shard is still in that epoch. */
  wished(kind: string): readonly Move[];
  /** Whether the shard may move only to even out the numbers. */
  admits(kind: string, shard: number, from: number, to: number): boolean;
  /** Which of the hosts may get a shard that has to go somewhere: at least one, in their order. */
  withRoom(kind: string, shard: number, hosts: readonly Host[]): readonly Host[];
  /** Returns how many moves of the kind have been waiting for their owners for a long time. They don't hold up other moves. */
  postponed?(kind: string): number;
  /** Called for each move, before the next question. */
  note(move: Move, from: number | undefined, reason: MoveReason): void;
}

export interface Layout {
  readonly kind: Kind;
  readonly shards: readonly Shard[];
  /** Those whose leases are renewed. */
  readonly hosts: readonly Host[];
  /** @defaultValue only numbers count */
  readonly scales?: Scales | undefined;
}

/** The next assignments: every shard that nobody owns, and some of those that would be better off elsewhere. */
export function place({ kind, shards, hosts, scales }: Layout): readonly Move[] {
  const able = ableOf(kind, hosts);
  const newest = newestOf(able, kind.name);
  if (newest.length === 0) return [];
  const counts = new Map(able.map(({ id }) => [id, 0]));
  for (const { owner, next } of shards) {
    const holder = next ?? owner;
    if (holder !== undefined && counts.has(holder)) counts.set(holder, (counts.get(holder) ?? 0) + 1);
  }
  const countOf = (id: number): number => counts.get(id) ?? 0;
  // Another one for each kind, so that singletons, which are kinds of one shard, do not all go to the same host.
  const home = homeOf(
    kind.name,
    newest.map(({ nodeId }) => nodeId),
  );
  const inTurn = [...newest.slice(home, home + 1), ...newest.toSpliced(home, 1)];
  const fewest = (among: readonly Host[]): number =>
    among.reduce((best, host) => (countOf(host.id) < countOf(best.id) ? host : best)).id;
  const moves = new Map<number, Move>();
  const move = (number: number, { epoch, owner }: Shard, to: number, reason: MoveReason): void => {
    const one: Move = [kind.name, number, epoch, to];
    moves.set(number, one);
    scales?.note(one, owner, reason);
    counts.set(to, countOf(to) + 1);
    if (owner !== undefined && counts.has(owner)) counts.set(owner, countOf(owner) - 1);
  };
  const force = (number: number, shard: Shard): void =>
    move(number, shard, fewest(scales?.withRoom(kind.name, number, inTurn) ?? inTurn), 'forced');
  for (const [number, shard] of shards.entries()) if (shard.owner === undefined) force(number, shard);
  const moving = shards.filter(({ next }) => next !== undefined).length;
  const most = moves.size + movesMax - Math.max(0, moving - (scales?.postponed?.(kind.name) ?? 0));
  for (const [, number, epoch, to] of scales?.wished(kind.name) ?? []) {
    const shard = shards[number];
    const isAsPlanned = shard?.epoch === epoch && shard.next === undefined && !moves.has(number);
    if (isAsPlanned && moves.size < most && inTurn.some(({ id }) => id === to))
      move(number, shard, to, 'load');
  }
  for (const [number, shard] of shards.entries()) {
    const { owner, next } = shard;
    if (moves.size >= most) break;
    if (owner === undefined || next !== undefined || moves.has(number)) continue;
    if (!counts.has(owner) && hosts.some(({ id }) => id === owner)) force(number, shard);
    else {
      const takers = inTurn.filter(
        ({ id }) =>
          countOf(owner) - countOf(id) >= 2 && scales?.admits(kind.name, number, owner, id) !== false,
      );
      if (takers.length > 0) move(number, shard, fewest(takers), 'count');
    }
  }
  return [...moves.values()];
}

/** The hosts that get shards of the kind. */
export function takersOf(kind: Kind, hosts: readonly Host[]): readonly Host[] {
  return newestOf(ableOf(kind, hosts), kind.name);
}

function ableOf(kind: Kind, hosts: readonly Host[]): readonly Host[] {
  return hosts.filter((host) => hasKind(host, kind.name) && hasMetadata(host.metadata, kind.where));
}

/**
 * While a new version of the program is rolled out, nothing moves to a node that will soon be replaced. Who can read more
 * states comes first: an earlier program can't begin with what a later one has stored.
 */
function newestOf(hosts: readonly Host[], kind: string): readonly Host[] {
  const readable = hosts.reduce((most, host) => Math.max(most, stateVersionOf(host, kind)), 1);
  const able = hosts.filter((host) => stateVersionOf(host, kind) === readable);
  const version = able
    .map(({ appVersion }) => appVersion)
    .toSorted(compareVersions)
    .at(-1);
  return able.filter(({ appVersion }) => appVersion === version);
}

/** `1.10.0` comes after `1.9.2`; what is no number is compared as text. */
function compareVersions(one: string, other: string): number {
  return one.localeCompare(other, 'en', { numeric: true });
}

export function hasMetadata(metadata: Metadata, wanted: Metadata): boolean {
  return Object.entries(wanted).every(([name, value]) => metadata[name] === value);
}

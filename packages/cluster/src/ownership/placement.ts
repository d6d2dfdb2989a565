// Which shard should be where: pure, from the table and the hosts that are well. Shards stay where they are unless that is
// unfair by more than one, and few move at once.

import type { Metadata } from '@actor/core';
import { homeOf } from '@actor/core/plugin';
import type { Shard } from './shard-table.ts';
import type { Kind } from './kind.ts';
import { hasKind, type Host, stateVersionOf } from './host.ts';
import type { Move } from './table-command.ts';

/** Shards of one kind that may be on their way at a time. */
export const movesMax = 8;

export interface Layout {
  readonly kind: Kind;
  readonly shards: readonly Shard[];
  /** Those whose leases are renewed. */
  readonly hosts: readonly Host[];
}

/** The next assignments: every shard that nobody owns, and some of those that would be better off elsewhere. */
export function place({ kind, shards, hosts }: Layout): readonly Move[] {
  const able = hosts.filter((host) => hasKind(host, kind.name) && hasMetadata(host.metadata, kind.where));
  const newest = newestOf(able, kind.name);
  if (newest.length === 0) return [];
  const loads = new Map(able.map(({ id }) => [id, 0]));
  for (const { owner, next } of shards) {
    const holder = next ?? owner;
    if (holder !== undefined && loads.has(holder)) loads.set(holder, (loads.get(holder) ?? 0) + 1);
  }
  const loadOf = (id: number): number => loads.get(id) ?? 0;
  // Another one for each kind, so that singletons, which are kinds of one shard, do not all go to the same host.
  const first =
    newest[
      homeOf(
        kind.name,
        newest.map(({ nodeId }) => nodeId),
      )
    ]?.id ?? 0;
  const lightest = (): number =>
    newest.reduce((best, { id }) => (loadOf(id) < loadOf(best) ? id : best), first);
  const moves: Move[] = [];
  const move = (number: number, { epoch, owner }: Shard, to: number): void => {
    moves.push([kind.name, number, epoch, to]);
    loads.set(to, loadOf(to) + 1);
    if (owner !== undefined) loads.set(owner, loadOf(owner) - 1);
  };
  for (const [number, shard] of shards.entries())
    if (shard.owner === undefined) move(number, shard, lightest());
  let moving = shards.filter(({ next }) => next !== undefined).length;
  for (const [number, shard] of shards.entries()) {
    const { owner, next } = shard;
    if (moving >= movesMax) break;
    if (owner === undefined || next !== undefined) continue;
    const to = lightest();
    const isMisplaced = hosts.some(({ id }) => id === owner) && !loads.has(owner);
    if (!isMisplaced && loadOf(owner) - loadOf(to) < 2) continue;
    move(number, shard, to);
    moving += 1;
  }
  return moves;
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

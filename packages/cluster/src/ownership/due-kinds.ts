// The kinds that the leader has still to place. A kind that needs no move is not looked at again until its shards or its hosts change, so a
// look costs the same however many kinds there are.

import type { Host } from './host.ts';
import type { ChangedKinds, Kind } from './kind.ts';
import type { ShardTable } from './shard-table.ts';
import type { Move } from './table-command.ts';

/** With so many moves a decision takes no further kind: a node does nothing else while it applies one. */
const movesEnough = 4_096;

export class DueKinds {
  readonly #table: Pick<ShardTable, 'kinds'>;
  /** In the order of their turns. */
  readonly #names = new Set<string>();
  /** The hosts among which the other kinds were placed; undefined when all kinds are due. */
  #among: string | undefined;

  constructor(table: Pick<ShardTable, 'kinds'>) {
    this.#table = table;
  }

  add(kinds: ChangedKinds): void {
    if (kinds === undefined) this.#among = undefined;
    else for (const name of kinds) this.#names.add(name);
  }

  /** The moves for one decision. A kind with moves stays due, behind the others: the command may be lost. */
  moves(hosts: readonly Host[], place: (kind: Kind) => readonly Move[]): readonly Move[] {
    const { kinds } = this.#table;
    const among = hosts.map(({ id }) => id).join();
    if (among !== this.#among) for (const name of kinds.keys()) this.#names.add(name);
    this.#among = among;
    const moving = new Map<string, readonly Move[]>();
    let count = 0;
    for (const name of this.#names) {
      if (count >= movesEnough) break;
      this.#names.delete(name);
      const kind = kinds.get(name);
      const moves = kind === undefined ? [] : place(kind);
      if (moves.length > 0) moving.set(name, moves);
      count += moves.length;
    }
    for (const name of moving.keys()) this.#names.add(name);
    return [...moving.values()].flat();
  }
}

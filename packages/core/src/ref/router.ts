// Which of several equal actors gets a message: pure functions of the choices and of what is known about them.

export type RoutingPolicy =
  | 'round-robin'
  | 'random'
  | 'least-mailbox'
  | 'least-load'
  | 'consistent-hash'
  | 'broadcast';

/** The turn after `last`, counting up to `count`. */
export const nextInTurn = (last: number, count: number): number => (last + 1) % count;

/** @param chance - in [0, 1). */
export const atRandom = (chance: number, count: number): number => Math.floor(chance * count);

/**
 * The place of the shortest backlog; among equals the first one from `start` on, so that ties go round. Nobody has less than
 * nothing to do, so the search ends there.
 */
export function leastLoaded(count: number, start: number, backlogAt: (place: number) => number): number {
  let best = start % count;
  let least = backlogAt(best);
  for (let step = 1; step < count && least > 0; step += 1) {
    const place = (start + step) % count;
    const backlog = backlogAt(place);
    if (backlog >= least) continue;
    best = place;
    least = backlog;
  }
  return best;
}

/** What is known of an actor beside the requests that wait for it. */
export interface Rating {
  /** How much time its node has left, above 0 and up to 1. Twice the room takes twice the backlog. */
  readonly room: number;
  /** How likely it takes its turn, from 0 to 1. At least one of the actors has 1. */
  readonly share: number;
  /** Added to its backlog when it is not its turn. */
  readonly handicap: number;
}

/** The next turn after `last` that is taken. @param chance - gives numbers in [0, 1) */
export function nextByShare(last: number, ratings: readonly Rating[], chance: () => number): number {
  let turn = last;
  for (let step = 0; step < ratings.length; step += 1) {
    turn = nextInTurn(turn, ratings.length);
    const share = ratings[turn]?.share ?? 1;
    if (share >= 1 || (share > 0 && chance() < share)) break;
  }
  return turn;
}

/**
 * The place that a key belongs to, by highest random weight (rendezvous hashing): when a name leaves, only its own keys
 * move, and they spread over all that are left.
 */
export function homeOf(key: string, names: readonly string[]): number {
  return new Homes(names).of(key);
}

const keptMax = 10_000;

/** {@link homeOf} for many keys among the same names. */
export class Homes {
  /** The hash of each name, from which that of a key goes on. */
  readonly #names: Int32Array;
  readonly #known = new Map<string, number>();

  constructor(names: readonly string[]) {
    this.#names = Int32Array.from(names, (name) => hashOn(fnvBasis, `${name}/`));
  }

  of(key: string): number {
    let best = 0;
    let bestWeight = -1;
    // By index: this is the loop of each send by a new key.
    for (let place = 0; place < this.#names.length; place += 1) {
      const weight = finish(hashOn(this.#names[place] ?? 0, key));
      if (weight <= bestWeight) continue;
      best = place;
      bestWeight = weight;
    }
    return best;
  }

  /** As `of`, for keys that come again. */
  remembered(key: string): number {
    const known = this.#known.get(key);
    if (known !== undefined) return known;
    if (this.#known.size >= keptMax) this.#known.clear();
    const home = this.of(key);
    this.#known.set(key, home);
    return home;
  }
}

/** Which of so many equal parts a key belongs to. */
export function shardOf(key: string, shards: number): number {
  return finish(hashOn(fnvBasis, key)) % shards;
}

// FNV-1a over UTF-16 code units, with the finish of MurmurHash3: FNV alone leaves near names near in weight.
const fnvBasis = 0x811c9dc5;

function hashOn(from: number, text: string): number {
  let value = from;
  for (let at = 0; at < text.length; at += 1) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193);
  return value;
}

function finish(hash: number): number {
  let value = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  value = Math.imul(value ^ (value >>> 13), 0xc2b2ae35);
  return (value ^ (value >>> 16)) >>> 0;
}

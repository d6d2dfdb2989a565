// Implements both sides of watching an actor over a connection. Only one watch per remote actor incarnation
// is sent to the peer, regardless of the number of local watchers. A watch fires once, when the peer reports
// termination or the connection is lost.

import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { WatchingLine } from './line.ts';

interface Watch<To> {
  readonly id: number;
  readonly key: string;
  /** Maps each watcher to the recipient that it watched, which is passed back on termination. */
  readonly watchers: Map<Watcher, To>;
}

const toWatchKey = ({ address, uid }: Recipient): string => `${uid ?? ''}@${address}`;

/**
 * The watches that this side holds on the peer's actors.
 * @experimental
 */
export class Watching<To extends Recipient> {
  readonly #connection: Pick<WatchingLine<To>, 'watch' | 'unwatch'>;
  readonly #watchesByActor = new Map<string, Watch<To>>();
  readonly #watchesById = new Map<number, Watch<To>>();
  #lastId = 0;

  constructor(line: Pick<WatchingLine<To>, 'watch' | 'unwatch'>) {
    this.#connection = line;
  }

  watch(to: To, watcher: Watcher): void {
    const key = toWatchKey(to);
    const known = this.#watchesByActor.get(key);
    if (known !== undefined) {
      if (!known.watchers.has(watcher)) known.watchers.set(watcher, to);
      return;
    }
    this.#lastId += 1;
    const watch = { id: this.#lastId, key, watchers: new Map([[watcher, to]]) };
    this.#watchesByActor.set(key, watch);
    this.#watchesById.set(watch.id, watch);
    if (!this.#connection.watch(watch.id, to)) this.#notifyWatchers(watch);
  }

  unwatch(to: To, watcher: Watcher): void {
    const watch = this.#watchesByActor.get(toWatchKey(to));
    if (watch === undefined || !watch.watchers.delete(watcher) || watch.watchers.size > 0) return;
    this.#remove(watch);
    this.#connection.unwatch(watch.id);
  }

  /**
   * Handles the peer's report that an actor has terminated. Reports for watches that were removed are
   * ignored.
   */
  terminated(id: number): void {
    const watch = this.#watchesById.get(id);
    if (watch !== undefined) this.#notifyWatchers(watch);
  }

  /** Transfers all watches to another connection. */
  moveTo(next: Watching<To>): void {
    for (const watch of [...this.#watchesById.values()]) {
      this.#remove(watch);
      for (const [watcher, to] of watch.watchers) next.watch(to, watcher);
    }
  }

  /** Reports all watched actors as terminated, because the connection is lost. */
  end(): void {
    for (const id of [...this.#watchesById.keys()]) this.terminated(id);
  }

  #notifyWatchers(watch: Watch<To>): void {
    this.#remove(watch);
    for (const [watcher, to] of watch.watchers) watcher.terminated(to);
  }

  #remove({ key, id }: Watch<To>): void {
    this.#watchesByActor.delete(key);
    this.#watchesById.delete(id);
  }
}

type WatchTarget = Pick<Recipient, 'watch' | 'unwatch'>;

/**
 * The watches that the peer holds on this side's actors.
 * @experimental
 */
export class Watched {
  readonly #connection: Pick<WatchingLine<Recipient>, 'terminated'>;
  readonly max: number;
  readonly #watches = new Map<number, { readonly target: WatchTarget; readonly watcher: Watcher }>();

  /** @param max - the maximum number of watches. Further watches are answered with `terminated`. */
  constructor(line: Pick<WatchingLine<Recipient>, 'terminated'>, max: number) {
    this.#connection = line;
    this.max = max;
  }

  /** The number of watches that the peer holds. */
  get size(): number {
    return this.#watches.size;
  }

  /** Adds a watch for the peer. A duplicate id is ignored. */
  watch(id: number, target: WatchTarget): void {
    if (this.#watches.has(id)) return;
    if (this.#watches.size >= this.max) return this.#connection.terminated(id);
    const watcher: Watcher = {
      terminated: () => {
        if (this.#watches.delete(id)) this.#connection.terminated(id);
      },
    };
    this.#watches.set(id, { target, watcher });
    target.watch(watcher);
  }

  unwatch(id: number): void {
    const watch = this.#watches.get(id);
    this.#watches.delete(id);
    watch?.target.unwatch(watch.watcher);
  }

  /** Removes all of the peer's watches, because the connection is lost. */
  end(): void {
    for (const id of [...this.#watches.keys()]) this.unwatch(id);
  }
}

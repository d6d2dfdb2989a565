// Death watch over a line (G6), both sides of it. The line carries one watch for each watched life, however many watch it here. A watch ends
// once: by a word of the other side, or with the line.

import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { WatchingLine } from './line.ts';

interface Watch<To> {
  readonly id: number;
  readonly key: string;
  /** Each is told of the recipient that it has watched. */
  readonly watchers: Map<Watcher, To>;
}

const keyOf = ({ address, uid }: Recipient): string => `${uid ?? ''}@${address}`;

/**
 * The watches of this side on actors of the other.
 * @experimental
 */
export class Watching<To extends Recipient> {
  readonly #line: Pick<WatchingLine<To>, 'watch' | 'unwatch'>;
  readonly #byKey = new Map<string, Watch<To>>();
  readonly #byId = new Map<number, Watch<To>>();
  #lastId = 0;

  constructor(line: Pick<WatchingLine<To>, 'watch' | 'unwatch'>) {
    this.#line = line;
  }

  watch(to: To, watcher: Watcher): void {
    const key = keyOf(to);
    const known = this.#byKey.get(key);
    if (known !== undefined) {
      if (!known.watchers.has(watcher)) known.watchers.set(watcher, to);
      return;
    }
    this.#lastId += 1;
    const watch = { id: this.#lastId, key, watchers: new Map([[watcher, to]]) };
    this.#byKey.set(key, watch);
    this.#byId.set(watch.id, watch);
    if (!this.#line.watch(watch.id, to)) this.#tell(watch);
  }

  unwatch(to: To, watcher: Watcher): void {
    const watch = this.#byKey.get(keyOf(to));
    if (watch === undefined || !watch.watchers.delete(watcher) || watch.watchers.size > 0) return;
    this.#remove(watch);
    this.#line.unwatch(watch.id);
  }

  /** The other side says that the actor is gone. A watch that was given up meanwhile is unknown here. */
  terminated(id: number): void {
    const watch = this.#byId.get(id);
    if (watch !== undefined) this.#tell(watch);
  }

  /** Another line takes them over. */
  moveTo(next: Watching<To>): void {
    for (const watch of [...this.#byId.values()]) {
      this.#remove(watch);
      for (const [watcher, to] of watch.watchers) next.watch(to, watcher);
    }
  }

  /** The line is lost, and with it all actors of the other side. */
  end(): void {
    for (const id of [...this.#byId.keys()]) this.terminated(id);
  }

  #tell(watch: Watch<To>): void {
    this.#remove(watch);
    for (const [watcher, to] of watch.watchers) watcher.terminated(to);
  }

  #remove({ key, id }: Watch<To>): void {
    this.#byKey.delete(key);
    this.#byId.delete(id);
  }
}

type Target = Pick<Recipient, 'watch' | 'unwatch'>;

/**
 * The watches of the other side on actors of this one.
 * @experimental
 */
export class Watched {
  readonly #line: Pick<WatchingLine<Recipient>, 'terminated'>;
  readonly #max: number;
  readonly #watches = new Map<number, { readonly target: Target; readonly watcher: Watcher }>();

  /** @param max - how many there may be; further ones are answered `terminated` */
  constructor(line: Pick<WatchingLine<Recipient>, 'terminated'>, max: number) {
    this.#line = line;
    this.#max = max;
  }

  /** The number of watches that the other side has open. */
  get size(): number {
    return this.#watches.size;
  }

  /** The other side does not use a number twice; the second would be without effect. */
  watch(id: number, target: Target): void {
    if (this.#watches.has(id)) return;
    if (this.#watches.size >= this.#max) return this.#line.terminated(id);
    const watcher: Watcher = {
      terminated: () => {
        if (this.#watches.delete(id)) this.#line.terminated(id);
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

  /** The line is lost. */
  end(): void {
    for (const id of [...this.#watches.keys()]) this.unwatch(id);
  }
}

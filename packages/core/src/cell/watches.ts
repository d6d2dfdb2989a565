// Tracks the actors that one actor watches. An entry is removed by `unwatch` or just before `onTerminated`
// runs, whichever comes first, so `onTerminated` runs at most once per watch.

import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { ActorRef } from '../contract/ref.ts';

export class Watches {
  readonly #watcher: Watcher;
  readonly #watchesByKey = new Map<string, { readonly ref: ActorRef; readonly target: Recipient }>();
  /**
   * Indexes the watches whose ref names only a path and not a specific actor instance. A path can have
   * several watches, because different actors can run at that path one after another.
   */
  readonly #keysByPath = new Map<string, Set<string>>();

  constructor(watcher: Watcher) {
    this.#watcher = watcher;
  }

  get isEmpty(): boolean {
    return this.#watchesByKey.size === 0;
  }

  /** Adds a watch. `key` identifies the specific actor instance that is watched. */
  add(key: string, ref: ActorRef, target: Recipient): void {
    if (this.#watchesByKey.has(key)) return;
    this.#watchesByKey.set(key, { ref, target });
    if (ref.uid === undefined)
      this.#keysByPath.set(ref.path, (this.#keysByPath.get(ref.path) ?? new Set()).add(key));
    target.watch(this.#watcher);
  }

  /**
   * Removes the watches that were made with `ref`. `key` identifies the actor instance that `ref` points to
   * now, which may have replaced the instance that was watched.
   */
  remove(key: string, ref: ActorRef): void {
    const { address, path, uid } = ref;
    // The watch may be stored under a different key than
    // `key`. A ref with a uid can have a local key (`#uid`) or a remote one (`address#uid`), so both are
    // tried.
    const others = uid === undefined ? (this.#keysByPath.get(path) ?? []) : [`#${uid}`, `${address}#${uid}`];
    for (const known of [key, ...others]) {
      const entry = this.#watchesByKey.get(known);
      if (entry === undefined) continue;
      if (known !== key && (entry.ref.uid !== uid || entry.ref.address !== address)) continue;
      this.take(known);
      entry.target.unwatch(this.#watcher);
    }
  }

  /** Removes a watch and returns its ref. A second call returns undefined. */
  take(key: string): ActorRef | undefined {
    const ref = this.#watchesByKey.get(key)?.ref;
    this.#watchesByKey.delete(key);
    if (ref?.uid !== undefined || ref === undefined) return ref;
    const keys = this.#keysByPath.get(ref.path);
    if (keys?.delete(key) === true && keys.size === 0) this.#keysByPath.delete(ref.path);
    return ref;
  }

  clear(): void {
    for (const { target } of this.#watchesByKey.values()) target.unwatch(this.#watcher);
    this.#watchesByKey.clear();
    this.#keysByPath.clear();
  }
}

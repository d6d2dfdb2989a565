// Decides which users a page shows. A presence list restarts empty when its entity moves, so the users from
// before the move stay visible until they have rejoined or the list is complete again.

import type { PresenceList, PresentUser } from '@actor/core';

export class KnownUsers<S, P> {
  #shown: readonly PresentUser<S, P>[] = [];
  #list: PresenceList<S, P> | undefined;
  /** The users who have not rejoined since the entity moved. */
  #awaited: readonly PresentUser<S, P>[] = [];

  /** True if the server has confirmed every user that `update` has returned. */
  get isConfirmed(): boolean {
    return this.#awaited.length === 0;
  }

  /** Applies a value of the list's view, and returns the users to show. */
  update(list: PresenceList<S, P>): readonly PresentUser<S, P>[] {
    if (list === this.#list) return this.#shown;
    const { users, refillingSinceMs } = list;
    if (refillingSinceMs === null) this.#awaited = [];
    else if (refillingSinceMs !== this.#list?.refillingSinceMs) this.#awaited = this.#shown;
    const subjects = new Set(users.map(({ subject }) => subject));
    this.#awaited = this.#awaited.filter(({ subject }) => !subjects.has(subject));
    this.#list = list;
    this.#shown = this.isConfirmed
      ? users
      : [...users, ...this.#awaited].sort((a, b) => (a.subject < b.subject ? -1 : 1));
    return this.#shown;
  }
}

// The users of one presence list and their open tabs. A user is listed from the first `openTab` until `remove`,
// even while no tab is open.

import type { PresentUser } from '@actor/core';

export interface Tab {
  readonly state: unknown;
  readonly profile: unknown;
  readonly changedAtMs: number;
}

interface Member {
  readonly tabs: Set<Tab>;
  /** The open tab that changed last, or the last tab that was closed if none is open. */
  shown: Tab;
}

export class Roster {
  readonly #members = new Map<string, Member>();

  get size(): number {
    return this.#members.size;
  }

  has(subject: string): boolean {
    return this.#members.has(subject);
  }

  /** Returns the users, sorted by subject so that their order is the same after a move. */
  users(): PresentUser<unknown, unknown>[] {
    return [...this.#members]
      .map(([subject, { shown }]) => ({ subject, state: shown.state, profile: shown.profile }))
      .sort((a, b) => (a.subject < b.subject ? -1 : 1));
  }

  openTab(subject: string, tab: Tab): void {
    const tabs = (this.#members.get(subject)?.tabs ?? new Set<Tab>()).add(tab);
    this.#members.set(subject, { tabs, shown: newest(tabs) });
  }

  /** Returns true if the user has no open tab left. */
  closeTab(subject: string, tab: Tab): boolean {
    const member = this.#members.get(subject) as Member;
    member.tabs.delete(tab);
    if (member.tabs.size > 0) member.shown = newest(member.tabs);
    return member.tabs.size === 0;
  }

  remove(subject: string): void {
    this.#members.delete(subject);
  }
}

const newest = (tabs: ReadonlySet<Tab>): Tab =>
  [...tabs].reduce((found, tab) => (tab.changedAtMs >= found.changedAtMs ? tab : found));

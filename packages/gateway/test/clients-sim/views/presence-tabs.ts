// Tabs that join one presence list, change their state and leave, and the checks of what they see.
import { live } from '@actor/client/live';
import { type Presence, presence } from '@actor/client/presence';
import { presenceProtocol, type PresentUser } from '@actor/core';
import { z } from 'zod';
import { faultsFromMs } from '../scenario.ts';
import { workEndMsOf } from './scenario.ts';
import type { Shared } from './shared.ts';
import { Uplink } from './uplink.ts';
import type { FeaturePages } from './watch.ts';

export const People = presenceProtocol('people', z.string());

const stayingUsers = ['pia', 'quinn'];
const leavingUser = 'rob';
/** This user is offline while the other one leaves. */
const sleepingUser = 'sam';

interface Tab {
  readonly user: string;
  readonly uplink: Uplink;
  readonly people: Presence<string>;
  readonly leave: () => void;
  state: string;
}

export class PresenceTabs implements FeaturePages {
  readonly #shared: Shared;
  readonly #tabs = new Set<Tab>();
  /** The user who has set each state. */
  readonly #authors = new Map<string, string>();

  constructor(shared: Shared) {
    const { simulation, scenario } = (this.#shared = shared);
    const leaving = this.#open(leavingUser);
    const leavesAtMs = simulation.random('presence').between(faultsFromMs, scenario.calmMs);
    simulation.after(leavesAtMs - simulation.nowMs, () => this.#close(leaving));
    const [first] = stayingUsers.map((user) => this.#open(user));
    if (first !== undefined) this.#countMoves(first);
    const { uplink } = this.#open(sleepingUser);
    simulation.after(leavesAtMs - 200 - simulation.nowMs, () =>
      uplink.goOffline(workEndMsOf(scenario) - leavesAtMs),
    );
  }

  /** Returns a violation for each open tab that doesn't list exactly the open tabs, with their latest states. */
  findOutdated(): string[] {
    const expected = [...this.#tabs].map(({ state }) => state).join();
    return [...this.#tabs].flatMap(({ user, people: { current } }) => {
      const shown = current.value?.map(({ state }) => state).join();
      this.#shared.findings.count('presence-convergence');
      return current.status === 'live' && shown === expected
        ? []
        : [
            `presence-convergence: the list of ${user} is ${current.status} with [${shown}], not [${expected}]`,
          ];
    });
  }

  close(): void {
    for (const tab of this.#tabs) this.#close(tab);
  }

  #open(user: string): Tab {
    const { simulation, scenario } = this.#shared;
    const runtime = simulation.runtime(`${user}-tab`);
    /** The users in the lists that the server has sent on the current connection. */
    const confirmed = new Set<string>();
    const uplink = new Uplink(this.#shared, runtime, user, () => confirmed.clear());
    const { client } = uplink;
    const ref = client.ref<typeof People>('people', 'lobby');
    // The client shares this watch with `presence`, and calls the first subscriber first.
    const unsubscribe = live(ref)
      .list()
      .subscribe(({ status, value }) => {
        if (status === 'live') for (const { subject } of value.users) confirmed.add(subject);
      });
    const state = this.#newState(user);
    const people = presence(ref, state);
    const listed = new Set<string>();
    const leave = people.subscribe(({ status, value }) => {
      if (value !== undefined) this.#checkList(user, value, listed);
      if (status === 'live') this.#checkNoGhosts(user, value, confirmed);
    });
    const tab = { user, uplink, people, leave: () => (leave(), unsubscribe()), state };
    const change = (): void => {
      if (!this.#tabs.has(tab) || simulation.nowMs > workEndMsOf(scenario)) return;
      people.update((tab.state = this.#newState(user)));
      runtime.after(4_000 * runtime.random(), change);
    };
    this.#tabs.add(tab);
    runtime.after(1_000, change);
    return tab;
  }

  #close(tab: Tab): void {
    this.#tabs.delete(tab);
    tab.leave();
    void tab.uplink.client.close();
  }

  #newState(user: string): string {
    const state = this.#shared.newLine('add', user);
    this.#authors.set(state, user);
    return state;
  }

  /** @param listed - The users whom this tab has listed so far. */
  #checkList(viewer: string, users: readonly PresentUser<string>[], listed: Set<string>): void {
    const { findings, scenario } = this.#shared;
    const shown = (): string => `${viewer} has listed ${JSON.stringify(users)}`;
    const areOwn = users.every(({ subject, state }) => this.#authors.get(state) === subject);
    findings.check('presence-state', areOwn, shown);
    for (const { subject } of users) listed.add(subject);
    // After a failure, a tab may take any time to rejoin.
    if (scenario.cutEveryMs < Infinity || scenario.faults.some(({ kind }) => kind !== 'leave')) return;
    const missing = stayingUsers.filter(
      (user) => listed.has(user) && !users.some((one) => one.subject === user),
    );
    findings.check('presence-gap', missing.length === 0, () => `${shown()}, without ${missing.join()}`);
  }

  #checkNoGhosts(
    viewer: string,
    users: readonly PresentUser<string>[],
    confirmed: ReadonlySet<string>,
  ): void {
    const ghosts = users.map(({ subject }) => subject).filter((subject) => !confirmed.has(subject));
    this.#shared.findings.check(
      'presence-ghost',
      ghosts.length === 0,
      () =>
        `the list of ${viewer} is live with ${ghosts.join()}, whom the server has not listed on this connection`,
    );
  }

  #countMoves({ uplink: { client } }: Tab): void {
    const starts = new Set<number>();
    const list = live(client.ref<typeof People>('people', 'lobby')).list();
    list.subscribe(({ value }) => {
      const startedAtMs = value?.refillingSinceMs ?? undefined;
      if (startedAtMs === undefined || starts.has(startedAtMs)) return;
      if (starts.add(startedAtMs).size > 1) this.#shared.findings.count('presence move');
    });
  }
}

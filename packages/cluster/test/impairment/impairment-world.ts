// A simulated cluster for the tests of impairment, and a database that can fail for each of its nodes.

import { ActorError, memoryStateStore, type StateStore, type StateStoreFactory } from '@actor/core';
import { failuresOfCalls, startCounters } from '../replicated-store/counters.ts';
import { World } from '../world.ts';

export class ImpairmentWorld extends World {
  unready(): string {
    return [...this.seats.keys()].filter((name) => !this.node(name).health().ready).join('');
  }

  /** Makes calls through all nodes, and returns the nodes that were unready at any time. */
  async unreadyUnderLoad(names: string, seconds: number): Promise<string> {
    const seen = new Set<string>();
    let isDone = false;
    const sample = (): void => {
      for (const name of this.unready()) seen.add(name);
      if (!isDone) this.simulation.after(100, sample);
    };
    sample();
    await failuresOfCalls(this, names, seconds * 1_000);
    isDone = true;
    return [...seen].sort().join('');
  }

  /** Starts three nodes that share a database. `travel` runs before each load, read and write of a node. */
  startWithDatabase(travel: (name: string) => Promise<void> | void): Promise<void> {
    return startCounters(this, 'abc', undefined, sharedDatabase(travel));
  }

  /** Blocks the event loop of each node for `turnMs` at a time, until the returned function is called. */
  keepBusy(names: string, turnMs: number): () => void {
    let isBusy = true;
    const block = (): void => {
      if (!isBusy) return;
      for (const name of names) this.simulation.pause(name, turnMs);
      this.simulation.after(turnMs + 0.5, block);
    };
    block();
    return () => (isBusy = false);
  }
}

export function sharedDatabase(
  travel: (name: string) => Promise<void> | void,
): (name: string) => StateStoreFactory {
  const database = Object.assign(memoryStateStore()(), { scope: 'cluster', stop: () => Promise.resolve() });
  const connect = (name: string): StateStore =>
    new Proxy(database, {
      get(_, key) {
        const member = Reflect.get(database, key) as unknown;
        if (typeof member !== 'function') return member;
        if (!['load', 'read', 'save', 'append'].includes(String(key)))
          return member.bind(database) as unknown;
        return async (...given: unknown[]) => {
          await travel(name);
          return member.apply(database, given) as unknown;
        };
      },
    });
  return (name) => () => connect(name);
}

export function refuse(): never {
  throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database refused the connection.');
}

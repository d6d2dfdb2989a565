// A state store that survives the crash of a simulated node. It lists the writes of entities, and crashes the node just
// before or just after one of them. A crashed node gets no reply to that write, and can't write again.

import { type MemoryStateStore, memoryStateStore, type StateStore } from '@actor/core';

/** The moment at which a node crashes. */
export interface CrashPoint {
  readonly when: 'before' | 'after';
  /** The position of the write among all writes, starting at 0. */
  readonly index: number;
}

/** Returns false for the cluster's own records, such as the shard count of an entity type. */
const isEntityKey = (key: string): boolean => key.includes('/');
const never = (): Promise<never> => new Promise(() => {});

export class CrashingStore {
  /** A description of each write so far, such as "save of account/ada". */
  readonly writes: string[] = [];
  readonly memory: MemoryStateStore = memoryStateStore()();

  /** Returns the store as one process sees it. At the crash point, if there is one, it calls `kill`. */
  connect(crashPoint: CrashPoint | undefined, kill: () => void): StateStore {
    const { memory } = this;
    let hasCrashed = false;
    const intercept =
      <A extends unknown[]>(name: string, write: (key: string, ...rest: A) => Promise<void>) =>
      (key: string, ...rest: A): Promise<void> => {
        if (hasCrashed) return never();
        if (!isEntityKey(key)) return write(key, ...rest);
        const index = this.writes.push(`${name} of ${key}`) - 1;
        if (index !== crashPoint?.index) return write(key, ...rest);
        hasCrashed = true;
        kill();
        return crashPoint.when === 'before' ? never() : write(key, ...rest).then(never, never);
      };
    const doNothing = (): Promise<void> => Promise.resolve();
    return {
      scope: 'cluster',
      valueMaxBytes: memory.valueMaxBytes,
      start: doNothing,
      stop: doNothing,
      [Symbol.asyncDispose]: doNothing,
      load: memory.load.bind(memory),
      read: memory.read.bind(memory),
      save: intercept('save', memory.save.bind(memory)),
      append: intercept('event', memory.append.bind(memory)),
      delete: intercept('deletion', memory.delete.bind(memory)),
      index: {
        ...memory.index,
        putTimes: intercept('reminder update', memory.index.putTimes.bind(memory.index)),
      },
      queue: { ...memory.queue, update: intercept('queue update', memory.queue.update.bind(memory.queue)) },
      items: memory.items,
      capacity: () => memory.capacity(),
    };
  }
}

// The store that `host` receives. Like a database, it is shared by all nodes of a test, and outlives their processes.

import { memoryStateStore, type StateStore } from '@actor/core';

/** Returns an empty store with the default size limits. It keeps no event history. */
export function createSharedStore(): StateStore {
  const memory = memoryStateStore()();
  const stop = (): Promise<void> => Promise.resolve();
  return {
    scope: 'cluster',
    valueMaxBytes: memory.valueMaxBytes,
    start: () => memory.start(),
    stop,
    [Symbol.asyncDispose]: stop,
    load: memory.load.bind(memory),
    read: memory.read.bind(memory),
    save: memory.save.bind(memory),
    append: memory.append.bind(memory),
    delete: memory.delete.bind(memory),
    index: memory.index,
    queue: memory.queue,
    items: memory.items,
    capacity: () => memory.capacity(),
  };
}

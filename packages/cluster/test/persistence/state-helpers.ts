// Test helpers for entity state: a fake actor whose state is a list of recorded events, and stores that are
// slow or fail.

import {
  ActorError,
  type Logger,
  memoryStateStore,
  type MemoryStateStore,
  silentLogger,
  type StateStore,
  type StateStoreOptions,
} from '@actor/core';
import { type Fence, pause } from '@actor/core/plugin';
import { type KeptState } from '@actor/core/internal';
import { RandomStream, Simulation } from '@actor/core/testkit';
import { OwnWritesState } from '../../src/entity-engine/own-writes/own-writes-state.ts';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';
import { EntityState } from '../../src/entity-engine/persistence/entity-state.ts';
import type { EntityStateOptions, StateHolder } from '../../src/entity-engine/persistence/state-holder.ts';
import { type StateRules, StateFormat } from '../../src/entity-engine/persistence/state-format.ts';
import { msgpack } from '../../src/index.ts';

export const simulation: Simulation = new Simulation();
export const runtime = simulation.runtime('a');
export const { settle } = simulatedTime(() => simulation);

interface Event {
  readonly what: string;
  readonly note?: string;
}

/** The states that have called `onLost`. */
const lostStates = new WeakSet<EntityState>();

export interface StateLoads {
  load(key: string, epoch: number | undefined, holder?: StateHolder): Promise<EntityState>;
}

/** Returns a state loader that lets `TestEntity.isLost` report a lost state. */
export function stateLoads(options: Omit<EntityStateOptions, 'key' | 'runtime'>): StateLoads {
  return {
    async load(key, epoch, holder) {
      const onLost = (): void => void lostStates.add(state);
      const state = await (options.isList === true ? EntityState : OwnWritesState).load(
        { ...options, key, runtime, holder: { onLost, ...holder } },
        epoch,
      );
      return state;
    },
  };
}

export class TestEntity implements KeptState {
  state: string[] = [];
  receipts: string[] = [];
  readonly #stored: EntityState;

  constructor(kept: EntityState) {
    this.#stored = kept;
    Object.assign(
      this,
      kept.restore(() => []),
    );
  }

  get isLost(): boolean {
    return lostStates.has(this.#stored);
  }

  static apply(this: void, list: unknown, event: unknown): void {
    const { what } = event as Event;
    if (what === 'poison') throw new TypeError('unreadable');
    (list as string[]).push(what);
  }

  record = (what: string, { receipt, note = '' }: { receipt?: string; note?: string } = {}): Promise<void> =>
    this.#stored.record({ event: { what, note }, receipt }, this, () => {
      TestEntity.apply(this.state, { what });
      if (receipt !== undefined) this.receipts.push(receipt);
    });

  save = (): Promise<void> => this.#stored.save(this);
}

export function formatOf(rules: StateRules, logger: Logger = silentLogger): StateFormat {
  const ref = (address: string): never => {
    throw new Error(`a ref to ${address}`);
  };
  return new StateFormat({ ...rules, serializer: msgpack(), logger, ref });
}

export function statesIn(
  store: StateStore,
  rules: StateRules = { apply: TestEntity.apply },
  logger?: Logger,
  isList?: boolean,
): StateLoads {
  return stateLoads({
    isList,
    store: new StoreAdapter(store, runtime),
    format: formatOf(rules, logger),
  });
}

/** Returns a function that loads the state as a new owner on each call. */
export function owners(store: StateStore): () => Promise<TestEntity> {
  const states = statesIn(store);
  let epoch = 0;
  return async () => new TestEntity(await states.load('one', (epoch += 1)));
}

export const newStore = (options?: StateStoreOptions): MemoryStateStore => memoryStateStore(options)();

/**
 * Returns a store that replies late, and fails a tenth of its writes either before or after applying them.
 */
export function flakyStore(seed: number): MemoryStateStore {
  const store = newStore();
  const random = new RandomStream(seed);
  for (const call of ['save', 'append'] as const) {
    const write = store[call].bind(store);
    store[call] = async (key: string, bytes: Uint8Array, fence: Fence) => {
      const copy = new Uint8Array(bytes);
      await pause(runtime, random.below(5));
      const failure = random.below(20);
      if (failure === 0) throw new Error('ECONNRESET');
      await write(key, copy, fence);
      await pause(runtime, random.below(5));
      if (failure === 1) throw new ActorError('ACTOR_NO_QUORUM', 'The outcome is unknown.');
    };
  }
  return store;
}

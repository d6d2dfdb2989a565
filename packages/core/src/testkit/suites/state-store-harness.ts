// The fixture and harness of `stateStoreSuite`. The harness reads and writes states as strings, and stops the
// stores after each case.

import type { ActorError, ActorErrorCode } from '../../errors.ts';
import type { StateStore, StoredState } from '../../storage/state-store.ts';
import type { Passage } from '../case.ts';
import type { CaseDefinition } from '../case-definition.ts';
import { assertRejected, decodeUtf8, encodeUtf8, StorageHarness } from './storage-harness.ts';

/** The optional features of a state store or its fixture. */
export interface StateStoreFeatures {
  /** Written data survives a restart. */
  readonly durable: boolean;
  /** Written data is visible on the other nodes. */
  readonly cluster: boolean;
  /** The total size of all states is limited to the fixture's `totalMaxBytes`. */
  readonly bounded: boolean;
}

export interface StateStoreFixture extends Passage {
  /**
   * Creates a store on the fixture's storage, without starting it. With
   * `durable`, each call reopens the same store. With `cluster`, each call returns the same store on another
   * node, and there are at most three calls.
   */
  make(): StateStore;
  /** The store's total size limit, at most 1_000_000. Required for the `bounded` feature. */
  readonly totalMaxBytes?: number | undefined;
  /** Releases the fixture's resources. It is called after all its stores have been stopped. */
  close(): Promise<void>;
}

export type StoreCase = CaseDefinition<StateStoreHarness, keyof StateStoreFeatures>;

export class StateStoreHarness extends StorageHarness<StateStore, StateStoreFixture> {
  /** Loads the key as the owner of `epoch`, and formats the result as `epoch/version value event event`. */
  async load(store: StateStore, key: string, epoch: number): Promise<string> {
    return formatState(await this.settle(store.load(key, epoch)));
  }

  save(store: StateStore, key: string, value: string, ...[epoch, version]: FencePair): Promise<void> {
    return this.settle(store.save(key, encodeUtf8(value), { epoch, version }));
  }

  append(store: StateStore, key: string, event: string, ...[epoch, version]: FencePair): Promise<void> {
    return this.settle(store.append(key, encodeUtf8(event), { epoch, version }));
  }

  delete(store: StateStore, key: string, ...[epoch, version]: FencePair): Promise<void> {
    return this.settle(store.delete(key, { epoch, version }));
  }

  assertRejects(promise: Promise<unknown>, code?: ActorErrorCode): Promise<ActorError> {
    return this.settle(assertRejected(promise, code));
  }
}

type FencePair = readonly [epoch: number, version: number];

export function formatState({ fence, value, events }: StoredState): string {
  const content = [value === undefined ? '-' : decodeUtf8(value), ...events.map(decodeUtf8)];
  return [`${fence.epoch}/${fence.version}`, ...content].join(' ');
}

/** Returns the `run` of a case that begins with a started store. */
export function withStore(
  run: (store: StateStore, harness: StateStoreHarness) => Promise<void>,
): StoreCase['run'] {
  return async (harness) => run(await harness.start(), harness);
}

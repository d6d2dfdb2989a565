// The base harness of the storage suites, and the checks that they share with the consensus suite.

import { strict as assert } from 'node:assert';

import { type ActorError, type ActorErrorCode, isActorError } from '../../errors.ts';
import type { Startable } from '../../runtime/startable.ts';
import { type Passage, rejection } from '../case.ts';
import { BaseHarness } from '../case-definition.ts';

export const encodeUtf8 = (text: string): Uint8Array => new TextEncoder().encode(text);
export const decodeUtf8 = (data: Uint8Array): string => new TextDecoder().decode(data);

export async function assertRejected(
  promise: Promise<unknown>,
  code: ActorErrorCode = 'ACTOR_LEASE_LOST',
): Promise<ActorError> {
  const error = await rejection(promise, 'the call');
  assert.ok(isActorError(error, code), String(error));
  assert.equal(error.outcome, 'none');
  return error;
}

/** Creates the stores of one case, and stops them at its end. */
export class StorageHarness<
  Store extends Startable,
  Fixture extends Passage & { make(): Store; close(): Promise<void> },
> extends BaseHarness<Fixture> {
  protected readonly stores: Store[] = [];

  make(): Store {
    const store = this.fixture.make();
    this.stores.push(store);
    return store;
  }

  async start(): Promise<Store> {
    const store = this.make();
    await this.settle(store.start());
    return store;
  }

  async close(): Promise<void> {
    for (const store of this.stores) await this.settle(store.stop({ deadlineMs: 1_000 }));
    await this.fixture.close();
  }
}

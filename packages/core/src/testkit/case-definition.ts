// Turns case definitions into the runnable cases of a suite. Each case gets a new harness, which is closed
// afterwards.

import { strict as assert } from 'node:assert';

import { type ActorError, type ActorErrorCode, isActorError } from '../errors.ts';
import { type Case, type Passage, rejection } from './case.ts';

/** The base of each suite's harness. It waits by the fixture's clock. */
export class BaseHarness<Fixture extends Passage> {
  readonly fixture: Fixture;

  constructor(fixture: Fixture) {
    this.fixture = fixture;
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.fixture.settle(promise);
  }

  eventually(predicate: () => boolean, what: string): Promise<void> {
    return this.fixture.eventually(predicate, what);
  }

  /** Asserts that the promise rejects with this code, whatever the error's outcome. */
  async assertFails(promise: Promise<unknown>, code: ActorErrorCode, what = 'the call'): Promise<ActorError> {
    const error = await this.settle(rejection(promise, what));
    assert.ok(isActorError(error, code), String(error));
    return error;
  }
}

export interface CaseDefinition<Harness, Feature extends string> {
  readonly name: string;
  readonly requires?: Feature;
  readonly run: (harness: Harness) => Promise<void>;
}

export function createCases<Harness extends { close(): Promise<void> }, Feature extends string>(
  definitions: readonly CaseDefinition<Harness, Feature>[],
  open: () => Promise<Harness>,
): readonly Case<Feature>[] {
  return definitions.map(({ name, requires, run }) => ({
    name,
    ...(requires === undefined ? {} : { requires }),
    run: async () => {
      const harness = await open();
      try {
        await run(harness);
      } catch (error) {
        // Report the original failure, not a cleanup error that it caused.
        await harness.close().catch(() => {});
        throw error;
      }
      await harness.close();
    },
  }));
}

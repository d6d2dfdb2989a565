// Runs one attempt of an `undo` that may call entities. A reply can take any time, so nothing waits for it in memory.
// The attempt ends at a call that has no outcome, and the `undo` runs again from its start once the reply is stored.
// Parallel branches may then arrive in another order, so a call is identified by its payload too.

import { isActorError } from '@actor/core';
import type { QueuedReply } from '@actor/core/internal';
import { isError } from '@actor/core/plugin';
import { WorkflowError } from '../workflow-error.ts';
import { type Call, callsInFlightMax, readCallOutcome } from './calls.ts';
import type { CallRecord } from './records.ts';
import { hashInputs } from './starts.ts';
import { serializedByteLength, type ValueCodec } from './values.ts';

/** An undo can make no further call once the records of its calls, which are part of the run's state, exceed this size. */
const recordsMaxBytes = 100_000;

const isRefused = (error: unknown): boolean => isActorError(error, 'ACTOR_REFUSED');

export class UndoAttempt {
  /** The calls that the attempt has made for the first time, by id. */
  readonly unsent: Map<string, Call> = new Map();
  /** The id of the call behind each error that the attempt has got. */
  readonly #idsByError = new Map<unknown, string>();
  /** The ids of the calls that the attempt has made. */
  readonly #ids = new Set<string>();
  readonly #key: string;
  readonly #values: ValueCodec;

  /** @param key - The idempotency key of the step that is undone. */
  constructor(key: string, values: ValueCodec) {
    this.#key = key;
    this.#values = values;
  }

  /** Runs `body`, and settles when it has ended, has made a new call, or has reached a call that failed. */
  run(
    records: readonly CallRecord[],
    body: (call: (call: Call) => Promise<unknown>) => unknown,
  ): Promise<void> {
    const bytes = records.reduce(
      (sum, { id, outcome }) => sum + id.length + serializedByteLength(outcome),
      0,
    );
    return new Promise((resolve, reject) => {
      const call = (one: Call): Promise<unknown> => {
        const id = this.#nextId(one);
        const stored = records.find((record) => record.id === id)?.outcome;
        if (stored === undefined) {
          const isSkipped = (record: CallRecord): boolean =>
            record.id.endsWith(` ${one.name}`) && !this.#ids.has(record.id) && this.#hasTakenEffect(record);
          if (records.some(isSkipped)) reject(changedCallError(one));
          else if (bytes > recordsMaxBytes) reject(tooManyCallsError());
          else if (this.unsent.size < callsInFlightMax) this.unsent.set(id, one);
          resolve();
          return new Promise(() => {});
        }
        const outcome = readCallOutcome(one, stored, this.#values);
        if ('value' in outcome) return Promise.resolve(outcome.value);
        this.#idsByError.set(outcome.error, id);
        if (isRefused(outcome.error)) {
          const refusal = Promise.reject(outcome.error);
          refusal.catch(() => {});
          return refusal;
        }
        // Like the workflow function, the undo sees only final outcomes.
        reject(outcome.error);
        return new Promise(() => {});
      };
      Promise.resolve(body(call)).then(() => resolve(), reject);
    });
  }

  /**
   * Returns the records without those of the calls that the next attempt sends again. Those had no effect. A refusal
   * stays only if the undo has not thrown it, and a later call, which may be its fallback, has taken effect.
   */
  retainedAfter(error: unknown, records: readonly CallRecord[]): readonly CallRecord[] {
    const cause = isError(error) ? error.cause : undefined;
    const failed = [...this.#idsByError].flatMap(([one, id]) =>
      one === error || one === cause || !isRefused(one) ? id : [],
    );
    const end = records.findLastIndex((record) => this.#hasTakenEffect(record)) + 1;
    return records.slice(0, end).filter(({ id }) => !failed.includes(id));
  }

  #hasTakenEffect({ outcome }: CallRecord): boolean {
    return (this.#values.read(outcome) as QueuedReply['failure'] | undefined)?.reason === 'replied';
  }

  #nextId({ name, payload }: Call): string {
    const hash = hashInputs([payload]);
    for (let nth = 1; ; nth += 1) {
      const id = `undo-${this.#key} ${nth} ${hash} ${name}`;
      if (this.#ids.has(id)) continue;
      this.#ids.add(id);
      return id;
    }
  }
}

function changedCallError({ name }: Call): WorkflowError {
  const why = `The undo calls "${name}" with a new payload before it has repeated its earlier call, which has taken effect. An undo runs again after each reply, so it must make such calls one after another, with the same payloads each time.`;
  return new WorkflowError('WORKFLOW_CHANGED', why);
}

function tooManyCallsError(): WorkflowError {
  const why = `The calls of one undo and their replies exceed ${recordsMaxBytes} bytes. Give each step an undo of its own.`;
  return new WorkflowError('WORKFLOW_TOO_LARGE', why);
}

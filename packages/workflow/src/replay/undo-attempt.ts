// Runs one attempt of an `undo`, and matches its calls to entities with their stored records. A call that an
// earlier attempt has made gets the stored reply. Parallel branches may arrive in another order, so the id of
// a call includes its payload. The attempt has a result only when none of its calls is in flight.
//
// A refusal is stored like a reply, because the undo may have caught it and acted on it. The call is sent
// again only if the undo fails with that refusal, which shows that it was not handled.

import { isActorError } from '@actor/core';
import { createErrorClaim, type QueuedReply } from '@actor/core/internal';
import { isError } from '@actor/core/plugin';
import { WorkflowError } from '../contract/workflow-error.ts';
import {
  type Call,
  unqueuedCallsMax,
  isInFlight,
  readCallOutcome,
  type UnsentCall,
} from '../history/calls.ts';
import type { CallRecord } from '../history/records.ts';
import { hashInputs } from '../history/starts.ts';
import { serializedByteLength, toRunError, type ValueCodec } from '../history/values.ts';

/**
 * An undo can make no further call once the records of its calls, which are part of the run's state, exceed
 * this size.
 */
const recordsMaxBytes = 100_000;

const errorPartsMax = 10_000;

/** Returns the thrown value, and all that it contains through `cause` and `errors`. */
function listErrorParts(error: unknown): ReadonlySet<unknown> {
  const parts = new Set([error]);
  for (const part of parts) {
    if (parts.size > errorPartsMax) break;
    try {
      if (Array.isArray(part)) for (const element of part) parts.add(element);
      else if (isError(part)) parts.add(part.cause).add(Reflect.get(part, 'errors'));
    } catch {
      // A getter has thrown.
    }
  }
  return parts;
}

/** What a failed attempt leaves to the next one. */
export interface UndoFailure {
  /** The records of the calls that are not sent again. */
  readonly records: readonly CallRecord[];
  /**
   * True if the undo has thrown a refusal that was stored by an earlier attempt. For example, if two calls in
   * a `Promise.all` are refused, the second refusal is thrown only by the next attempt. It may no longer
   * apply, so this attempt doesn't count, and another starts at once.
   */
  readonly isOutdated: boolean;
  /** True if the undo has got refusals, and its error contains none of them. */
  readonly hidesRefusals: boolean;
}

interface OpenCall extends UnsentCall {
  readonly resolve: (reply: unknown) => void;
  readonly reject: (refusal: unknown) => void;
}

export class UndoAttempt {
  /** True if the undo awaits a call whose promise will never settle. */
  hasAbandonedCall = false;
  /**
   * The undo is `suspended` while a call is in flight, and then `resumable`. It gets the reply only after
   * `resume`.
   */
  phase: 'running' | 'suspended' | 'resumable' = 'running';
  /** The refusals that have arrived after the undo had returned. */
  readonly lateRefusals: Error[] = [];
  readonly #openCalls = new Set<OpenCall>();
  readonly #countsByName = new Map<string, number>();
  /** The id of the call behind each refusal that the attempt has got. */
  readonly #idsByRefusal = new Map<unknown, string>();
  /** The ids of the calls that the attempt has made. */
  readonly #ids = new Set<string>();
  readonly #key: string;
  readonly #values: ValueCodec;
  #claimError: ((error: Error) => void) | undefined;
  #hasReturned = false;
  #failure: { readonly error: unknown } | undefined;
  #isClosed = false;
  #result: { readonly resolve: () => void; readonly reject: (error: unknown) => void } | undefined;
  #notifyChange: (() => void) | undefined;

  /** @param key - The idempotency key of the step that is undone. */
  constructor(key: string, values: ValueCodec) {
    this.#key = key;
    this.#values = values;
  }

  get isWaiting(): boolean {
    return this.#openCalls.size > 0;
  }

  /**
   * Runs `body`, and settles when it has ended and its calls have replies, or when one of them is abandoned.
   */
  run(body: (call: (call: Call) => Promise<unknown>) => unknown): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#result = { resolve, reject };
      this.#claimError = createErrorClaim();
      void Promise.resolve(body((call) => this.#open(call)))
        .then(
          () => (this.#hasReturned = true),
          (error: unknown) => (this.#failure ??= { error }),
        )
        .then(() => this.#settleIfEnded());
    });
  }

  /**
   * Waits for the calls that the undo has made since `run` resolved, and settles as `run` does. Returns
   * undefined if there is no open call and no failure.
   */
  waitForLaterCalls(): Promise<void> | undefined {
    if (this.#isClosed || (!this.isWaiting && this.#failure === undefined)) return undefined;
    return new Promise((resolve, reject) => {
      this.#result = { resolve, reject };
      this.#settleIfEnded();
    });
  }

  /**
   * Resolves when the undo next makes a call, gets a reply or changes its phase. Only the latest promise
   * resolves.
   */
  nextChange(): Promise<void> {
    return new Promise((resolve) => (this.#notifyChange = resolve));
  }

  /** Passes the outcomes in `records` to the calls that await them. Returns false if nothing has changed. */
  deliverReplies(records: readonly CallRecord[]): boolean {
    const outcomes = new Map(records.map(({ id, outcome }) => [id, outcome]));
    if (this.phase === 'resumable') return false;
    if (this.phase === 'suspended') {
      const hasReply = [...this.#openCalls].some(({ record }) => outcomes.get(record.id) !== undefined);
      if (hasReply) this.#enter('resumable');
      return hasReply;
    }
    const openCount = this.#openCalls.size;
    for (const open of this.#openCalls) {
      const stored = outcomes.get(open.record.id);
      if (stored !== undefined) this.#deliver(open, stored);
    }
    return this.#openCalls.size < openCount;
  }

  /** Lets the undo have the replies that have arrived. Returns false if it was not waiting for that. */
  resume(): boolean {
    if (this.phase !== 'resumable') return false;
    this.phase = 'running';
    return true;
  }

  /**
   * Returns the calls to send next, or ends the attempt. Call it once the undo has reacted to all replies.
   */
  takeUnsentCalls(records: readonly CallRecord[]): readonly UnsentCall[] {
    if (this.phase === 'running' && records.some(isInFlight)) this.#enter('suspended');
    if (this.phase !== 'running') return [];
    const unsent = [...this.#openCalls].slice(0, unqueuedCallsMax);
    const changed = unsent.find((one) => this.#replacesEarlierCall(one, records));
    const bytes = records.reduce(
      (sum, { id, outcome }) => sum + id.length + serializedByteLength(outcome),
      0,
    );
    if (changed !== undefined) this.#failure ??= { error: changedCallError(changed.call) };
    if (this.isWaiting && bytes > recordsMaxBytes) this.#failure ??= { error: tooManyCallsError(bytes) };
    if (this.#failure !== undefined) this.#abandonOpenCalls();
    this.#settleIfEnded();
    return this.#failure === undefined ? unsent : [];
  }

  /** Abandons the open calls and all later ones. A call that has been sent still takes effect. */
  close(): void {
    this.#isClosed = true;
    this.#abandonOpenCalls();
    if (this.hasAbandonedCall) this.#result?.resolve();
  }

  /**
   * Decides which calls the next attempt sends again: those whose handler threw, and those whose refusal is
   * in `error`.
   */
  describeFailure(error: unknown, records: readonly CallRecord[]): UndoFailure {
    const parts = listErrorParts(error);
    const thrownIds = new Set([...this.#idsByRefusal].flatMap(([one, id]) => (parts.has(one) ? id : [])));
    const isOutdated = records.some(({ id, isRetained }) => isRetained === true && thrownIds.has(id));
    const retained = records.flatMap((record) => {
      const reason = this.#reasonOf(record);
      if (reason === 'failed' || thrownIds.has(record.id)) return [];
      // An outdated attempt sets no `isRetained`, or attempts that don't count could follow each other
      // forever.
      return reason === 'refused' && !isOutdated ? { ...record, isRetained: true } : record;
    });
    return {
      records: retained,
      isOutdated,
      hidesRefusals: thrownIds.size === 0 && this.#idsByRefusal.size > 0,
    };
  }

  /**
   * Returns the names of the calls that took effect in an earlier attempt, and that this attempt has not
   * made.
   */
  findUnrepeatedCalls(records: readonly CallRecord[]): readonly string[] {
    return records.filter((one) => this.#isUnrepeated(one)).map((one) => this.#nameOf(one));
  }

  #enter(phase: UndoAttempt['phase']): void {
    this.phase = phase;
    this.#notifyChange?.();
  }

  #open(call: Call): Promise<unknown> {
    const nth = (this.#countsByName.get(call.name) ?? 0) + 1;
    this.#countsByName.set(call.name, nth);
    return new Promise((resolve, reject) => {
      this.#openCalls.add({ call, record: { id: this.#nextId(call), nth }, resolve, reject });
      if (this.#isClosed) this.close();
      this.#notifyChange?.();
    });
  }

  #deliver(open: OpenCall, stored: string): void {
    this.#openCalls.delete(open);
    this.#notifyChange?.();
    const outcome = readCallOutcome(open.call, stored, this.#values);
    if ('value' in outcome) return open.resolve(outcome.value);
    if (isActorError(outcome.error, 'ACTOR_REFUSED')) {
      this.#idsByRefusal.set(outcome.error, open.record.id);
      this.#claimError?.(outcome.error);
      if (this.#hasReturned) this.lateRefusals.push(outcome.error);
      return open.reject(outcome.error);
    }
    // The undo sees only final outcomes. Otherwise both its fallback and the retried call could take effect.
    this.#failure ??= outcome;
    this.hasAbandonedCall = true;
  }

  #abandonOpenCalls(): void {
    this.hasAbandonedCall ||= this.isWaiting;
    this.#openCalls.clear();
  }

  #settleIfEnded(): void {
    if (this.isWaiting) return;
    if (this.#failure !== undefined) this.#result?.reject(this.#failure.error);
    else if (this.#hasReturned) this.#result?.resolve();
  }

  /**
   * Returns true if the call with this name and number has taken effect with a payload that this attempt
   * lacks.
   */
  #replacesEarlierCall({ call, record }: UnsentCall, records: readonly CallRecord[]): boolean {
    return records.some(
      (one) => this.#nameOf(one) === call.name && one.nth === record.nth && this.#isUnrepeated(one),
    );
  }

  #isUnrepeated(record: CallRecord): boolean {
    return !this.#ids.has(record.id) && this.#reasonOf(record) === 'replied';
  }

  #nameOf({ id }: CallRecord): string {
    return id.slice(`undo-${this.#key} `.length).replace(/^\S+ \S+ /, '');
  }

  #reasonOf({ outcome }: CallRecord): QueuedReply['failure']['reason'] | undefined {
    return (this.#values.read(outcome) as QueuedReply['failure'] | undefined)?.reason;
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

/** Returns a copy of the error of a stuck undo, which also says how to repeat its refused calls. */
export function explainHiddenRefusals(error: unknown): Error {
  const head = toRunError(error, 800);
  const message = `${head.message} (retry() won't repeat the refused calls that this undo has caught. To repeat one, throw its refusal, or pass it as the error's cause.)`;
  return Object.assign(new Error(message, { cause: error }), head, { message });
}

function changedCallError({ name }: Call): WorkflowError {
  const why = `The undo calls "${name}" with another payload than in an earlier attempt, whose call has taken effect. Make it send the same payloads in the same order and retry(), or finish by hand and cancel with { undo: false }.`;
  return new WorkflowError('WORKFLOW_CHANGED', why);
}

function tooManyCallsError(bytes: number): WorkflowError {
  const why = `The calls of one undo and their replies exceed ${recordsMaxBytes} bytes: they have ${bytes}. Give each call an undo of its own, or roll back in waves as the guide "Many entities" shows (docs/guides/many-entities.md).`;
  return new WorkflowError('WORKFLOW_TOO_LARGE', why);
}

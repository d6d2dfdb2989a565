// Records the history of clients' calls to a store: one operation for each invocation and one for each
// completion, in the order in which they occurred. It uses Jepsen's format, so that Jepsen's terms and tools
// apply.

import { type ActorError, configError, isActorError } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';

/**
 * The type of an operation. `invoke` starts a call, and `ok` completes it with a response.
 * `fail` means that the call definitely had no effect. `info` means that the outcome is unknown: the call may
 * have taken effect, may do so later, or never.
 */
export type OperationType = 'invoke' | 'ok' | 'fail' | 'info';

export interface Operation {
  /**
   * The id of the caller. A process has one call in flight at a time, so a pipelining client counts as
   * several processes.
   */
  readonly process: number;
  readonly type: OperationType;
  /** The name of the called function, such as `get` or `put`. */
  readonly f: string;
  readonly key: string;
  /**
   * A JSON value that depends on the operation's type: the call's argument for
   * `invoke`, its response for `ok`, and the reason for `fail` or `info`.
   */
  readonly value: unknown;
  /**
   * The time on the history's single clock. Operations with the same time are ordered by their position in
   * the history.
   */
  readonly timeNs: number;
}

/** A call, made of its invocation and its completion. */
export interface Call {
  readonly invocation: Operation;
  /** The completion, or undefined if the history ends before it. */
  readonly completion: Operation | undefined;
  /** The position of the invocation in the history. The call can't have taken effect before this position. */
  readonly begin: number;
  /**
   * The position of the response in the history, or Infinity if there is none. The call can't have taken
   * effect after this position.
   */
  readonly end: number;
}

/** An invocation without the fields that the recorder adds. */
export interface CallRequest {
  readonly process: number;
  readonly f: string;
  readonly key: string;
  readonly value?: unknown;
}

/**
 * Completes a call. Only the first completion counts, so a response that arrives after the client gave up is
 * ignored.
 */
export interface OpenCall {
  ok(answer?: unknown): void;
  fail(reason?: unknown): void;
  info(reason?: unknown): void;
}

/**
 * Records the calls of clients on a single clock.
 *
 * @example
 * const recorder = new OperationRecorder(runtime);
 * await recorder.call({ process: 1, f: 'put', key: 'x', value: 5 }, () => store.put('x', 5));
 */
export class OperationRecorder {
  readonly #runtime: Pick<Runtime, 'monotonicMs'>;
  readonly #operations: Operation[] = [];

  constructor(runtime: Pick<Runtime, 'monotonicMs'>) {
    this.#runtime = runtime;
  }

  get operations(): readonly Operation[] {
    return this.#operations;
  }

  /** Records an invocation. Call it before sending the request. */
  invoke({ process, f, key, value }: CallRequest): OpenCall {
    let isOpen = true;
    const record = (type: OperationType, what: unknown): void => {
      const timeNs = Math.round(this.#runtime.monotonicMs() * 1_000_000);
      this.#operations.push({ process, type, f, key, value: what ?? null, timeNs });
    };
    const end = (type: OperationType) => (what?: unknown) => {
      if (isOpen) record(type, what);
      isOpen = false;
    };
    record('invoke', value);
    return { ok: end('ok'), fail: end('fail'), info: end('info') };
  }

  /**
   * Runs `body`, records it as a call, and returns its result. If `body` throws an error whose `outcome` is
   * `none` (it had no effect), the call is recorded as `fail`. Any other error is recorded as `info` (unknown
   * outcome).
   */
  async call<T>(request: CallRequest, body: () => Promise<T>): Promise<T> {
    const open = this.invoke(request);
    try {
      const answer = await body();
      open.ok(answer);
      return answer;
    } catch (error) {
      if (isActorError(error) && error.outcome === 'none') open.fail(error.code);
      else open.info(isActorError(error) ? error.code : String(error));
      throw error;
    }
  }
}

/**
 * Serializes a history as JSON lines, with one operation per line.
 *
 * @example
 * await writeFile('history.jsonl', writeOperations(recorder.operations));
 */
export function writeOperations(history: readonly Operation[]): string {
  return history.map((operation) => `${JSON.stringify(operation)}\n`).join('');
}

/**
 * Parses a history that `writeOperations` produced.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, naming the line that is malformed or out of sequence.
 *
 * @example
 * const operations = readOperations(await readFile('history.jsonl', 'utf8'));
 */
export function readOperations(text: string): readonly Operation[] {
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  const history = lines.map((line, index) => {
    const operation = parseOperation(line);
    if (typeof operation === 'string') throw invalidOperationError(index, operation);
    return operation;
  });
  callsOf(history);
  return history;
}

/**
 * Returns the calls of a history in invocation order.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, naming an operation that is earlier than its predecessor,
 * starts a call while its process has one in flight, or completes a call that was not started.
 */
export function callsOf(history: readonly Operation[]): readonly Call[] {
  const calls: Call[] = [];
  const open = new Map<number, number>();
  let lastNs = -Infinity;
  for (const [index, operation] of history.entries()) {
    const { process, type, f, key, timeNs } = operation;
    if (timeNs < lastNs)
      throw invalidOperationError(index, 'its time is earlier than that of the previous operation');
    lastNs = timeNs;
    const at = open.get(process);
    if (type === 'invoke') {
      if (at !== undefined)
        throw invalidOperationError(index, `process ${process} starts a call while another is in flight`);
      open.set(process, calls.length);
      calls.push({ invocation: operation, completion: undefined, begin: index, end: Infinity });
    } else {
      const call = at === undefined ? undefined : calls[at];
      if (at === undefined || call?.invocation.f !== f || call.invocation.key !== key)
        throw invalidOperationError(
          index,
          `process ${process} has no pending call of "${f}" on "${key}" to complete`,
        );
      calls[at] = { ...call, completion: operation, end: type === 'ok' ? index : Infinity };
      open.delete(process);
    }
  }
  return calls;
}

function parseOperation(line: string): Operation | string {
  let parsed: unknown;
  try {
    parsed = JSON.parse(line);
  } catch {
    return 'the line is not valid JSON';
  }
  if (typeof parsed !== 'object' || parsed === null) return 'the line is not a JSON object';
  const { process, type, f, key, value, timeNs } = parsed as { readonly [name in keyof Operation]?: unknown };
  if (!Number.isSafeInteger(process)) return '"process" must be a whole number';
  if (type !== 'invoke' && type !== 'ok' && type !== 'fail' && type !== 'info')
    return '"type" must be invoke, ok, fail or info';
  if (typeof f !== 'string') return '"f" must be a string';
  if (typeof key !== 'string') return '"key" must be a string';
  if (value === undefined) return '"value" is missing; it may be null';
  if (!Number.isSafeInteger(timeNs)) return '"timeNs" must be a whole number';
  return { process: process as number, type, f, key, value, timeNs: timeNs as number };
}

function invalidOperationError(index: number, why: string): ActorError {
  return configError(`Operation ${index + 1} of the history: ${why}.`, { line: index + 1 });
}

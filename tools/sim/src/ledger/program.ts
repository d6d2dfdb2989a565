// A workflow function as data. `generator.ts` makes programs, `interpreter.ts` runs them, and `program-text.ts` prints them.

export type Block = readonly Statement[];

export type Statement =
  | Step
  | Sleep
  | Receive
  | Child
  /** Awaits a timer outside of any step. */
  | { readonly kind: 'await'; readonly ms: number }
  | Loop
  | Try
  | Move
  /** `Promise.all`, or `Promise.allSettled` followed by a throw of the first error. */
  | { readonly kind: 'all'; readonly branches: readonly Block[]; readonly isSettled: boolean }
  | { readonly kind: 'race'; readonly rivals: readonly (Step | Sleep | Child)[] }
  /** Starts `branch`, runs `meanwhile`, and only then awaits the branch. */
  | { readonly kind: 'branch'; readonly branch: Block; readonly meanwhile: Block }
  /** `return run.again(…)`, at the top level only. The next round continues with the statements after it. */
  | { readonly kind: 'again' }
  /** `throw run.cancel(…)`. */
  | { readonly kind: 'cancel' };

/**
 * The way in which a generated step fails.
 * - `flaky`: the first attempt fails.
 * - `outage`: every attempt fails until the operator repairs the provider.
 * - `declined`: every attempt fails, forever.
 * - `foreign-cancel`: like `outage`, with the error that `result()` of an unrelated, cancelled run throws.
 * - `slow`: like `outage`, but the body ignores its signal and runs past its timeout.
 * - `unstorable`: the body succeeds and returns a value that can't be stored.
 */
export type Failure = 'flaky' | 'outage' | 'declined' | 'foreign-cancel' | 'slow' | 'unstorable';

/**
 * What makes the failure of a step final.
 * - `error`: the body throws a `FinalError`.
 * - `refusal`: the body throws `ACTOR_REFUSED`.
 * - `when`: `retry.when` returns false.
 * - `exhausted`: the step has `retry: { exhausted: 'throw' }` and uses up its attempts.
 */
export type Finality = 'error' | 'refusal' | 'when' | 'exhausted';

export interface Step {
  readonly kind: 'step';
  /** Identifies the statement within the program and its children. */
  readonly line: number;
  readonly name: string;
  /** True if the iteration numbers of the enclosing loops are appended to the name. */
  readonly isNamedByTurn: boolean;
  /** True if only the first iteration of the enclosing loops runs the step. */
  readonly isFirstTurnOnly?: boolean;
  readonly ms: number;
  /** How the step fails, if at all. In a loop, only the first iteration fails. */
  readonly failure: Failure | undefined;
  readonly finality?: Finality | undefined;
  readonly retryMs: number | undefined;
  readonly undo: { readonly ms: number; readonly hasOutage: boolean } | undefined;
  readonly isLimited: boolean;
  /**
   * How a later release changes the step. The version `changedIn` adds it, replaces it under another name,
   * or reroutes it to another bank under the same name.
   */
  readonly change: 'added' | 'replaced' | 'rerouted' | undefined;
  readonly changedIn: number;
  /** True if the step depends on the `run.version` that the function has read at its start. */
  readonly usesCachedVersion: boolean;
  /** True if the step is a call to an entity wherever that is possible: see `isCall`. */
  readonly prefersCall?: boolean;
  /** How the undo of a call releases its seats before the refund, if it has any. */
  readonly releases?: 'in sequence' | 'in parallel' | undefined;
  /** Which code makes calls that it doesn't await: the step's body, or the function once it has the step's result. */
  readonly unawaited?: 'credits' | 'tip' | undefined;
  /** What the undo of a call does with the refusals of its further calls, if it makes any. */
  readonly refusals?: 'caught' | 'thrown' | 'collected' | 'unawaited' | undefined;
}

/** A step that the version `step.changedIn` moves to the other side of a block, with `run.since`. */
export interface Move {
  readonly kind: 'move';
  readonly step: Step;
  readonly across: Block;
  readonly to: 'before' | 'after';
}

export interface Sleep {
  readonly kind: 'sleep';
  readonly line: number;
  readonly ms: number;
}

export type MessageName = 'note' | 'price';

export interface Receive {
  readonly kind: 'receive';
  readonly line: number;
  readonly names: readonly MessageName[];
  readonly ms: number;
  /**
   * - `timeout`: waits with `timeoutMs`.
   * - `drain`: takes messages until such a wait times out.
   * - `race`: races the wait against a sleep until it wins, at most `racesMax` times.
   * - `race-finally`: the same, with `.finally()` on the wait.
   * - `race-call`: the same, with the wait inside an async function.
   * - `race-all`: the same, with a `Promise.all` of two waits.
   */
  readonly form: 'timeout' | 'drain' | 'race' | 'race-finally' | 'race-call' | 'race-all';
}

export interface Child {
  readonly kind: 'child';
  readonly line: number;
  readonly name: string;
  readonly body: Block;
}

export interface Loop {
  readonly kind: 'loop';
  readonly turns: number;
  /**
   * How the loop runs its iterations.
   * - `plain`: runs them in sequence and stops at the first error.
   * - `collect`: catches the error of each iteration, and throws an `AggregateError` at the end.
   * - `rethrow`: like `collect`, but throws the first error itself, as a `finally` would.
   * - `final`: like `collect`, but throws a `FinalError`.
   * - `parallel`: runs all iterations concurrently.
   */
  readonly form: 'plain' | 'collect' | 'rethrow' | 'final' | 'parallel';
  readonly body: Block;
}

export interface Try {
  readonly kind: 'try';
  readonly body: Block;
  readonly handler: { readonly body: Block; readonly rethrows: boolean } | undefined;
  readonly finalizer: Block | undefined;
}

/** The code that a node runs. */
export interface Release {
  readonly version: number;
  /** True if the release reverses the lists of names that it passes to `run.until`. */
  readonly hasReorders: boolean;
}

export const limit = { name: 'bank', atOnce: 2 };
export const racesMax = 3;
export const slowTimeoutMs = 300;

/** Returns the suffixes that a loop adds to the ids of the operations in each of its iterations. */
export const turnsOf = ({ turns }: Loop, outer: string): readonly string[] =>
  Array.from({ length: turns }, (_, at) => `${outer}.${at}`);

export const retriesOf = ({ retryMs }: Step): number => (retryMs === undefined ? 0 : 1);

/** Returns true if the step uses `run.entities`. The entity can only succeed, throw or refuse. */
export function isCall({ prefersCall, change, failure, finality }: Step): boolean {
  if (prefersCall !== true || change !== undefined) return false;
  if (failure === 'declined') return finality === 'refusal' || finality === 'when';
  return finality === undefined && [undefined, 'flaky', 'outage'].includes(failure);
}

/** Returns true if the step's body ends with calls that it doesn't await. They can only succeed or throw. */
export const hasCredits = (step: Step): boolean =>
  step.unawaited === 'credits' &&
  !isCall(step) &&
  step.finality === undefined &&
  [undefined, 'flaky', 'outage'].includes(step.failure);

export const isFirstTurn = (turn: string): boolean => !/[1-9]/.test(turn);

function blocksOf(statement: Statement): readonly Block[] {
  if (statement.kind === 'try')
    return [statement.body, statement.handler?.body ?? [], statement.finalizer ?? []];
  if (statement.kind === 'move') return [[statement.step], statement.across];
  if (statement.kind === 'all') return statement.branches;
  if (statement.kind === 'race') return [statement.rivals];
  if (statement.kind === 'branch') return [statement.branch, statement.meanwhile];
  return 'body' in statement ? [statement.body] : [];
}

/** Returns all statements of the block at any depth, including those of children. */
export const statementsOf = (block: Block): Block =>
  block.flatMap((statement) => [statement, ...blocksOf(statement).flatMap(statementsOf)]);

// Runs the function of one view, and checks that it is synchronous, changes nothing and returns valid data.

import type { Method } from '../contract/method.ts';
import { diff } from '../values/patch-diff.ts';
import type { PrepareView } from '../contract/prepared-view.ts';
import type { Protocol } from '../contract/protocol.ts';
import { conform } from '../contract/standard-schema.ts';
import { viewMethodsOf } from '../contract/view-frame.ts';
import { fromWire, toWire } from '../values/wire-value.ts';
import { ActorError, configError } from '../errors.ts';
import { messageOf } from '../thrown.ts';
import { findMutation } from './mutation-check.ts';
import { isThenable } from '../async/thenable.ts';

/** The source of a state that is frozen, so that a write to it throws a `TypeError`. */
export interface FrozenState {
  /** Returns the same state in a read-only form that can be wrapped in proxies. */
  readDraft(): unknown;
  /** Returns a writable copy of a value that may contain parts of the state. */
  thaw(value: unknown): unknown;
}

/** The data that a view is computed from. `local` is a function, so that its caller learns whether the view needs it. */
export interface ViewInput {
  readonly state: unknown;
  readonly frozen: FrozenState | undefined;
  readonly local: () => unknown;
  readonly entityId: string | undefined;
  readonly subject: string | undefined;
  /** The parameters, in the form that `toWire` returns. */
  readonly params: unknown;
}

type Compute = ((ctx: object, params: unknown) => unknown) & { readonly prepare?: PrepareView };

/** One of the requests that read a view. */
export interface ViewRequestType {
  readonly view: ViewFunction;
  readonly method: Method;
}

/** Returns the requests for all views of an actor, by name, or undefined if it has no views. */
export function viewRequestsOf(
  protocol: Protocol,
  functions: Readonly<Record<string, Compute>> | undefined,
): ReadonlyMap<string, ViewRequestType> | undefined {
  const requests = new Map<string, ViewRequestType>();
  for (const declared of protocol.methods.values()) {
    const compute = declared.view && functions?.[declared.name];
    if (compute === undefined) continue;
    const view = new ViewFunction(declared, compute.bind(functions), compute.prepare);
    const { watch, get, position } = viewMethodsOf(declared);
    for (const method of [declared, watch, get, position]) requests.set(method.name, { view, method });
  }
  return requests.size === 0 ? undefined : requests;
}

/** The checks for mistakes are slow. They run for this many calls, and after that whenever their number has doubled. */
const checkedCallsMin = 16;
/** The check for writes ends after this many reads, which take a few milliseconds. */
const checkedReadsMax = 5_000;
/** The same limit for a view that has failed, possibly because of a write. */
const diagnosedReadsMax = 50_000;

/** The function of one view. All actors of a definition share it. */
export class ViewFunction {
  readonly method: Method;
  readonly prepare: PrepareView | undefined;
  readonly #compute: Compute;
  #calls = 0;
  #hasFailedCheck = false;
  #isKnownToWrite = false;

  constructor(method: Method, compute: Compute, prepare?: PrepareView) {
    this.prepare = prepare;
    this.method = method;
    this.#compute = compute;
  }

  /**
   * True if the view loads data for a request, or may have parameters that no schema describes. Types are erased, so
   * without a schema, only a function that declares the context and nothing else is known to take none.
   */
  get mayNeedRequest(): boolean {
    return this.prepare !== undefined || (this.method.payload === undefined && this.#compute.length !== 1);
  }

  /**
   * Returns a copy of the view's value, in the form that `toWire` returns.
   * @throws what the function throws, or an {@link ActorError} that says which rule it has broken.
   */
  evaluate(input: ViewInput): unknown {
    const calls = (this.#calls += 1);
    const isChecked = this.#hasFailedCheck || calls <= checkedCallsMin || Number.isInteger(Math.log2(calls));
    // Only the check keeps a write from reaching a state that is not frozen.
    const readsMax = this.#isKnownToWrite && input.frozen === undefined ? Infinity : checkedReadsMax;
    if (isChecked) this.#rejectMutation(input, readsMax);
    let value: unknown;
    try {
      value = this.#call(input, (part) => part);
    } catch (error) {
      if (input.frozen !== undefined && error instanceof TypeError)
        this.#rejectMutation(input, diagnosedReadsMax);
      throw error;
    }
    // A schema may change its input.
    if (input.frozen !== undefined && this.method.reply !== undefined) value = input.frozen.thaw(value);
    const tree = this.#encode(value);
    if (isChecked) this.#rejectTransform(tree);
    return tree;
  }

  #encode(value: unknown): unknown {
    const { name, reply: schema } = this.method;
    if (isThenable(value))
      throw this.#mistake(
        `The view "${name}" returned a promise. A view must be synchronous: load the data in a handler, and keep it in the state or in "local".`,
      );
    const checked = schema === undefined ? { value } : conform(schema, value);
    if (checked.why !== undefined)
      throw new ActorError(
        'ACTOR_PAYLOAD_INVALID',
        `The value of the view "${name}" does not match its schema: ${checked.why}.`,
      );
    try {
      return toWire(checked.value);
    } catch (cause) {
      const why = `The value of the view "${name}" is not plain data: ${messageOf(cause)}.`;
      throw new ActorError('ACTOR_NOT_SERIALIZABLE', why, { cause });
    }
  }

  #rejectMutation(input: ViewInput, readsMax: number): void {
    const state = input.frozen === undefined ? input.state : input.frozen.readDraft();
    const mutation = findMutation((readOnly) => this.#call({ ...input, state }, readOnly), readsMax);
    if (mutation === undefined) return;
    this.#hasFailedCheck = this.#isKnownToWrite = true;
    throw this.#mistake(
      `The view "${this.method.name}" changes the actor's data: it ${mutation}. A view can't change the state or "local". Work on a copy, as with toSorted() or slice().`,
    );
  }

  /**
   * A gateway on another node applies the schema again, because it can't know that the actor has the same one. Without
   * this check, a transform would give the right value on one node, and a wrong one in a cluster.
   */
  #rejectTransform(tree: unknown): void {
    const { name, reply: schema } = this.method;
    if (schema === undefined) return;
    const again = conform(schema, fromWire(tree));
    if (again.why === undefined && diff(tree, toWire(again.value)).length === 0) return;
    this.#hasFailedCheck = true;
    const problem =
      again.why === undefined ? 'changes its own output' : `rejects its own output (${again.why})`;
    throw this.#mistake(
      `The schema of the view "${name}" ${problem}, but readers may apply it again. Describe plain data in the schema, and transform the value in the view's function.`,
    );
  }

  #mistake(why: string): ActorError {
    return configError(why, { path: `views.${this.method.name}` });
  }

  #call({ state, local, entityId, subject, params }: ViewInput, wrap: (part: unknown) => unknown): unknown {
    const context = {
      state: wrap(state),
      get local(): unknown {
        return wrap(local());
      },
      entityId,
      ...(subject !== undefined && { subject }),
    };
    const value = this.#compute(context, fromWire(params));
    if (value instanceof Promise) value.catch(() => {});
    return value;
  }
}

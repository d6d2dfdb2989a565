// Defines how views travel between nodes. They use ordinary asks and streams, whose payload is the view's parameters.
// A `userView` takes its user from the `subject` header. For a view named `items`:
//
//   stream `items`      whole values, for callers that don't know views
//   stream `items$`     a `ViewFrame` for each change; the first one sets the whole value
//   ask `items$get`     one `ViewFrame` that sets the whole value
//   ask `items$seq`     a `ViewPosition`
//
// A protocol can't declare a name with "$", so an actor that lacks the view answers ACTOR_UNKNOWN_MESSAGE.

import { Method } from './method.ts';

/**
 * Identifies one value of a view with given parameters.
 * @experimental
 */
export interface ViewPosition {
  /**
   * Identifies a series of values. A series ends when its actor restarts or moves, or its last stream closes. The
   * field is empty if the view has no stream.
   */
  readonly life: string;
  /** Increases with each value of a series. */
  readonly seq: number;
}

export interface ViewFrame extends ViewPosition {
  /** The JSON text of the patch from the value of the stream's previous frame. */
  readonly patch: string;
}

/**
 * The header that makes a view read wait for the write that a `durable()` entity has in flight. The receiver of an
 * outbox message needs it to read the sender: the message can arrive before the sender learns that its write succeeded.
 * Such a read continues work that was already accepted, so an overloaded node doesn't shed it.
 * @experimental
 */
export const afterWritesHeader = 'view-after-writes';

/** The requests that read one view. */
export interface ViewMethods {
  readonly watch: Method;
  readonly get: Method;
  readonly position: Method;
}

const methodsByView = new WeakMap<Method, ViewMethods>();

export function viewMethodsOf(declared: Method): ViewMethods {
  let methods = methodsByView.get(declared);
  if (methods === undefined) {
    const { name, payload, protocol, view } = declared;
    methods = {
      watch: new Method(`${name}$`, 'stream', -1, payload, undefined, protocol, view),
      get: new Method(`${name}$get`, 'ask', -1, payload, undefined, protocol, view),
      position: new Method(`${name}$seq`, 'ask', -1, payload, undefined, protocol, view),
    };
    methodsByView.set(declared, methods);
  }
  return methods;
}

/**
 * Returns a message's name as its protocol declares it, without the suffix of a request for a view.
 * @experimental
 */
export function declaredNameOf(name: string): string {
  return name.replace(/(?<=.)\$(?:get|seq)?$/, '');
}

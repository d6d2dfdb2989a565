// Reduces a thrown value to a fixed list of fields, before a logger, the console, a span, an event, a history or
// another node gets it. Libraries attach whole requests to their errors, with credentials and bodies, so a list of
// fields to remove could never be complete.

import { ActorError, isActorError } from './errors.ts';
import { define, errorClassOf, hasFieldsForCaller, isError, messageOf } from './thrown.ts';

/** The options of {@link reduceError}. @experimental */
export interface ReduceOptions {
  /** Keeps what the application has written for its callers: a refusal's details, and a `FinalError`'s fields. */
  readonly isForCaller?: boolean | undefined;
  /** Returns the message to show for an error or one of its causes, or undefined to keep its own. */
  readonly messageOf?: ((thrown: object) => string | undefined) | undefined;
}

/** How many errors the result has at most, including causes and the members of an `AggregateError`. */
const errorsMax = 32;
const textMaxChars = 32_000;

const originals = new WeakMap<object, unknown>();

/**
 * Returns a copy of an error that has only its type, message, code, stack and causes. An `ActorError` also keeps its
 * documented fields. Any other object becomes such an error, and a primitive is returned as it is. It never throws.
 * @experimental
 */
export function reduceError(thrown: Error, options?: ReduceOptions): Error;
export function reduceError(thrown: unknown, options?: ReduceOptions): unknown;
export function reduceError(thrown: unknown, options: ReduceOptions = {}): unknown {
  return new Reduction(options).reduce(thrown);
}

/**
 * Returns the value that was thrown, given its result of {@link reduceError}. Returns any other value as it is.
 * @experimental
 */
export function originalError(error: unknown): unknown {
  return originals.has(error as object) ? originals.get(error as object) : error;
}

/**
 * Returns the reduced form of a thrown value, followed by its `cause`, that one's `cause`, and so on.
 * @experimental
 */
export function causeChain(thrown: unknown): unknown[] {
  const chain = [reduceError(thrown)];
  for (let last = chain[0]; isError(last) && last.cause !== undefined; last = last.cause)
    chain.push(last.cause);
  return chain;
}

/** Reduces the errors in arrays, plain objects, maps and sets, at any depth. It copies only the containers that have one. */
export function reduceErrorsIn(value: unknown): unknown {
  return new Reduction({}).reduceWithin(value);
}

/** Makes `console` print the reduced form of every `ActorError`, whose `cause` is the original error. */
export function reducePrintedErrors(): void {
  define(ActorError.prototype, Symbol.for('nodejs.util.inspect.custom'), printedForm);
}

function printedForm(this: Error): Error {
  return originals.has(this) ? this : reduceError(this, { isForCaller: true });
}

class Reduction {
  readonly #options: ReduceOptions;
  /** The errors that enclose the current one. */
  readonly #path: object[] = [];
  /** The result for each container that was visited. */
  #containers: Map<object, unknown> | undefined;
  #errorsLeft = errorsMax;

  constructor(options: ReduceOptions) {
    this.#options = options;
  }

  reduce(thrown: unknown): unknown {
    if (!isObject(thrown)) return thrown;
    if (this.#path.length === 0) this.#errorsLeft = errorsMax;
    if (this.#path.includes(thrown)) return '[Circular]';
    if (this.#errorsLeft-- <= 0) return omitted();
    this.#path.push(thrown);
    const error = this.#copy(thrown);
    this.#path.pop();
    originals.set(error, originalError(thrown));
    return error;
  }

  reduceWithin(value: unknown): unknown {
    if (isError(value)) return this.reduce(value);
    if (!isContainer(value) && !isCollection(value)) return value;
    const containers = (this.#containers ??= new Map<object, unknown>());
    if (containers.has(value)) return containers.get(value);
    // A cycle would lead from the copy back to the container that has the original error.
    containers.set(value, '[Circular]');
    const result = isCollection(value) ? this.#reduceCollection(value) : this.#reduceFields(value);
    containers.set(value, result);
    return result;
  }

  #reduceFields(value: object): object {
    let result = value;
    for (const [key, part] of Object.entries(value)) {
      const reduced = this.reduceWithin(part);
      if (Object.is(reduced, part)) continue;
      if (result === value) result = Array.isArray(value) ? [...(value as unknown[])] : { ...value };
      define(result, key, reduced, true);
    }
    return result;
  }

  #reduceCollection(value: Iterable<unknown>): object {
    const members = [...value];
    const reduced = this.#reduceFields(members) as [unknown, unknown][];
    if (reduced === members) return value;
    return value instanceof Map ? new Map(reduced) : new Set(reduced);
  }

  #copy(thrown: object): Error {
    const [givenName, givenMessage, stack] = ['name', 'message', 'stack'].map((key) => readText(thrown, key));
    const name = shorten(givenName ?? (isError(thrown) ? 'Error' : typeof thrown), 100);
    const ownMessage = givenMessage ?? (isError(thrown) ? messageOf(thrown) : 'an object without a message');
    const otherMessage = this.#options.messageOf?.(thrown);
    const message = otherMessage ?? shorten(ownMessage, textMaxChars);
    const members = this.#reduceMembers(thrown, name);
    // The details of an `ActorError` may repeat its message.
    const error = otherMessage === undefined ? this.#create(thrown, name, message) : new Error(message);
    if (error.name !== name) define(error, 'name', name);
    // pino takes an error's type from the name of its constructor.
    const type = read(thrown, 'constructor');
    if (typeof type === 'function' && type !== error.constructor) define(error, 'constructor', type);
    const frames = message === ownMessage ? undefined : framesOf(stack ?? '', ownMessage);
    const text =
      stack !== undefined && !frames ? stack : [`${name}: ${message}`, ...(frames ?? [])].join('\n');
    define(error, 'stack', shorten(text, 2 * textMaxChars));
    const code = read(thrown, 'code');
    if (typeof code === 'number' || typeof code === 'string')
      define(error, 'code', typeof code === 'string' ? shorten(code, 100) : code, true);
    const cause = read(thrown, 'cause');
    // A cause that is only data, such as a response, has nothing that may be shown.
    if (isObject(cause) ? isError(cause) || readText(cause, 'message') : cause !== undefined)
      define(error, 'cause', this.#reduceCause(cause));
    if (members !== undefined) define(error, 'errors', members);
    return error;
  }

  #create(thrown: object, name: string, message: string): Error {
    const { isForCaller = false } = this.#options;
    try {
      if (isActorError(thrown)) {
        const { code, outcome, retryable, refusal } = thrown;
        // The details of a refusal are the application's data.
        const details = code === 'ACTOR_REFUSED' && !isForCaller ? {} : this.reduceWithin(thrown.details);
        return new ActorError(code, message, { outcome, retryable, refusal, details: details as {} });
      }
      if (isForCaller && hasFieldsForCaller in thrown)
        return Object.assign(new Error(message), this.reduceWithin(ownFields(thrown)));
    } catch {
      // A getter has thrown, so the error keeps only the fixed fields.
    }
    if (name === 'AggregateError') return new AggregateError([], message);
    return new (errorClassOf(name))(message);
  }

  /** A string is a message too, so `messageOf` must be able to replace it. */
  #reduceCause(cause: unknown): unknown {
    return this.reduce(isObject(cause) || !this.#options.messageOf ? cause : { message: messageOf(cause) });
  }

  /** The `errors` of other classes count only if they are errors. Those of a validator quote its input. */
  #reduceMembers(thrown: object, name: string): unknown[] | undefined {
    try {
      const errors = read(thrown, 'errors');
      if (!Array.isArray(errors)) return undefined;
      const first = (errors as unknown[]).slice(0, errorsMax);
      if (name !== 'AggregateError' && !first.every(isError)) return undefined;
      const members = first.flatMap((one) => (this.#errorsLeft > 0 ? [this.#reduceCause(one)] : []));
      return members.length < errors.length ? [...members, omitted()] : members;
    } catch {
      return undefined;
    }
  }
}

/**
 * Returns the lines of a stack that are frames. A stack starts with the message, whose lines may look like frames.
 * @experimental
 */
export function framesOf(stack: string, message: string): string[] {
  return stack
    .replace(message, '')
    .split('\n')
    .filter((line) => line.startsWith('    at '));
}

function ownFields(thrown: object): object {
  const keys = Object.keys(thrown).filter((key) => key !== 'cause');
  return Object.fromEntries(keys.map((key) => [key, read(thrown, key)]));
}

function omitted(): Error {
  const error = new Error('Further errors are omitted.');
  define(error, 'stack', `Error: ${error.message}`);
  return error;
}

const isObject = (value: unknown): value is object => Object(value) === value;

const isCollection = (value: unknown): value is Iterable<unknown> & object =>
  value instanceof Map || value instanceof Set;

const isContainer = (value: unknown): value is object =>
  typeof value === 'object' &&
  value !== null &&
  (Array.isArray(value) || Object.getPrototypeOf(Object.getPrototypeOf(value) ?? value) === null);

function read(thrown: object, key: string): unknown {
  try {
    return Reflect.get(thrown, key);
  } catch {
    return undefined;
  }
}

function readText(thrown: object, key: string): string | undefined {
  const value = read(thrown, key);
  return typeof value === 'string' ? value : undefined;
}

const shorten = (text: string, maxChars: number): string =>
  text.length <= maxChars ? text : `${text.slice(0, maxChars).replace(/\p{Surrogate}$/u, '')}…`;

// Contracts as values. A protocol names the messages of an actor and carries their types; clients import it alone.

import { requireText } from '../bound.ts';
import { ActorError } from '../errors.ts';
import { Method, type MessageKind } from './method.ts';
import type { StandardSchema } from './standard-schema.ts';

declare const payloadType: unique symbol;
declare const replyType: unique symbol;
declare const refusalsType: unique symbol;

/** What a handler may refuse the message with: the name of each refusal, and what it tells (`void`: nothing more). */
export type Refusals<F> = { readonly [K in keyof F]: object | void };

/** A message that declares no refusals. */
export type NoRefusals = Record<never, never>;

/** The schema of each refusal's details, by the refusal's name. `undefined` declares a refusal without details. */
export type RefusalSchemas = Readonly<Record<string, StandardSchema | undefined>>;

/** The part of a message that carries the types of its refusals. */
export interface Refusing<F> {
  readonly [refusalsType]?: F;
  /** Present if the refusals were declared with schemas. */
  readonly refusals?: RefusalSchemas | undefined;
}

/** A message or a protocol with documentation, which a gateway puts into its OpenAPI document. */
export interface Described {
  readonly description?: string | undefined;
}

/** A message without an answer. */
export interface TellSpec<P, F = NoRefusals> extends Refusing<F>, Described {
  readonly kind: 'tell';
  readonly payload: StandardSchema | undefined;
  readonly [payloadType]?: P;
}

/** A message with one answer. */
export interface AskSpec<P, R, F = NoRefusals> extends Refusing<F>, Described {
  readonly kind: 'ask';
  readonly payload: StandardSchema | undefined;
  readonly reply: StandardSchema | undefined;
  readonly [payloadType]?: P;
  readonly [replyType]?: R;
}

/** A message that is answered by any number of values. */
export interface StreamSpec<P, T, F = NoRefusals> extends Refusing<F>, Described {
  readonly kind: 'stream';
  readonly payload: StandardSchema | undefined;
  readonly reply: StandardSchema | undefined;
  readonly [payloadType]?: P;
  readonly [replyType]?: T;
}

export type MessageSpec = TellSpec<unknown> | AskSpec<unknown, unknown> | StreamSpec<unknown, unknown>;
export type Messages = Readonly<Record<string, MessageSpec>>;

/** What a spec's payload is. */
export type PayloadOf<S> =
  S extends TellSpec<infer P>
    ? P
    : S extends AskSpec<infer P, unknown>
      ? P
      : S extends StreamSpec<infer P, unknown>
        ? P
        : never;

/** A contract. `M` is the record that was given to {@link protocol}. */
export interface Protocol<M extends Messages = Messages> extends Described {
  readonly name: string;
  readonly messages: M;
  /** The messages at run time, by name. */
  readonly methods: ReadonlyMap<string, Method>;
}

/**
 * Declares refusals where schemas stand in for the other type arguments.
 * @example
 * ask(amountSchema, amountSchema, refusals<{ tooLow: { atLeast: number } }>())
 */
export function refusals<F extends Refusals<F>>(): Refusing<F>;
/**
 * Declares refusals with a schema for their details. `refuse` applies the schema, and a gateway puts it into its OpenAPI document.
 * @example
 * ask(amountSchema, amountSchema, refusals({ tooLow: z.object({ atLeast: z.number() }), closed: undefined }))
 */
export function refusals<S extends Readonly<Record<keyof S, StandardSchema<object> | undefined>>>(
  schemas: S,
): Refusing<{ [K in keyof S]: S[K] extends StandardSchema<infer D extends object> ? D : void }>;
export function refusals(schemas?: RefusalSchemas): Refusing<unknown> {
  return schemas === undefined ? {} : { refusals: schemas };
}

/**
 * Returns a copy of a message or a protocol with a description in Markdown. In an OpenAPI document, the first line of a message's
 * description is the operation's summary.
 * @example
 * protocol('room', { say: withDescription('Posts a line.', ask(textSchema, idSchema)) })
 */
export function withDescription<T extends MessageSpec | Protocol>(description: string, described: T): T {
  requireText('description', description, 65_536);
  return Object.freeze<T>({ ...described, description });
}

// The first overload of each keeps `tell()` from taking its type from where it stands, which would be `unknown`.

/**
 * Declares a message without an answer: payload first, refusals second. A schema stands in for a type argument. The receiver
 * checks each payload with it, wherever the message comes from: the handler gets what the schema makes of the payload, and a
 * payload that the schema refuses is a dead letter.
 */
export function tell(): TellSpec<void>;
export function tell<P, F extends Refusals<F>>(
  payload: StandardSchema<P> | undefined,
  refused: Refusing<F>,
): TellSpec<P, F>;
export function tell<P, F extends Refusals<F> = NoRefusals>(payload?: StandardSchema<P>): TellSpec<P, F>;
export function tell(payload?: StandardSchema, refused?: Refusing<unknown>): TellSpec<unknown, unknown> {
  return { ...refused, kind: 'tell', payload };
}

/**
 * Declares a message with one answer: payload first, answer second, refusals third. The receiver checks the payload, and the
 * asker checks the answer, each with the contract that it has itself. What a schema refuses rejects with ACTOR_PAYLOAD_INVALID;
 * for an answer the outcome is unknown.
 */
export function ask(): AskSpec<void, void>;
export function ask<P, R = void, F extends Refusals<F> = NoRefusals>(
  payload?: StandardSchema<P>,
  reply?: StandardSchema<R>,
  refused?: Refusing<F>,
): AskSpec<P, R, F>;
export function ask(
  payload?: StandardSchema,
  reply?: StandardSchema,
  refused?: Refusing<unknown>,
): AskSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'ask', payload, reply };
}

/**
 * Declares a message that is answered by any number of values: payload first, value second, refusals third. Values are checked
 * as answers are; the first that is refused ends the stream.
 */
export function stream(): StreamSpec<void, void>;
export function stream<P, T = void, F extends Refusals<F> = NoRefusals>(
  payload?: StandardSchema<P>,
  value?: StandardSchema<T>,
  refused?: Refusing<F>,
): StreamSpec<P, T, F>;
export function stream(
  payload?: StandardSchema,
  value?: StandardSchema,
  refused?: Refusing<unknown>,
): StreamSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'stream', payload, reply: value };
}

const kinds: readonly MessageKind[] = ['tell', 'ask', 'stream'];
const identifier = /^[A-Za-z][A-Za-z0-9_-]*$/;

/**
 * Defines a contract. Nodes tell contracts apart by `name`, so it is unique in a cluster.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when a name is empty, has odd characters, or means something to
 * JavaScript itself (`then`, `constructor`, …), or a message is not made by `tell()`, `ask()` or `stream()`.
 * @example
 * ```ts
 * import { ask, protocol, tell } from '@actor/core';
 *
 * export const Counter = protocol('counter', { add: tell<number>(), total: ask<void, number>() });
 * ```
 */
export function protocol<const M extends Messages>(name: string, messages: M): Protocol<M> {
  requireName(name, 'name');
  for (const key of Object.keys(messages)) requireName(key, `messages.${key}`);
  const made = makeProtocol(name, messages);
  requireOneSchemaPerRefusal(messages);
  return made;
}

/** `refuse` and `isRefusal` know a refusal by its name, whichever message declares it. */
function requireOneSchemaPerRefusal(messages: Messages): void {
  const schemas = new Map<string, unknown>();
  for (const [key, spec] of Object.entries(messages))
    for (const [name, schema] of Object.entries(spec.refusals ?? {})) {
      const path = `messages.${key}`;
      if (schemas.has(name) && schemas.get(name) !== schema) {
        const why = `${path}: another message declares the refusal "${name}" with a different schema. Share one schema.`;
        throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path } });
      }
      schemas.set(name, schema);
    }
}

/** @internal Takes any names. */
export function makeProtocol<const M extends Messages>(name: string, messages: M): Protocol<M> {
  const methods = new Map<string, Method>();
  for (const [key, spec] of Object.entries(messages)) {
    const kind: MessageKind | undefined = (spec as MessageSpec | undefined)?.kind;
    if (kind === undefined || !kinds.includes(kind)) throw notASpec(`messages.${key}`, spec);
    const reply = spec.kind === 'tell' ? undefined : spec.reply;
    methods.set(key, new Method(key, kind, methods.size, spec.payload, reply, name));
  }
  return Object.freeze({ name, messages, methods });
}

function notASpec(path: string, value: unknown): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path} must be made by tell(), ask() or stream().`, {
    details: { path, value },
  });
}

function requireName(name: string, path: string): void {
  if (identifier.test(name) && name !== 'then' && !(name in Object.prototype)) return;
  throw new ActorError(
    'ACTOR_CONFIG_INVALID',
    `${path}: "${name}" can't be the name of a protocol or message; use letters, digits, "-" and "_".`,
    { details: { path, value: name } },
  );
}

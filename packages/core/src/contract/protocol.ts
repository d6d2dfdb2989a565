// Defines protocols. A protocol is a value that names an actor's messages and carries their types, and is all
// that a client needs to import.

import { requireText } from '../argument-checks.ts';
import { type ActorError, configError } from '../errors.ts';
import { Method, type MessageKind } from './method.ts';
import type { StandardSchema } from './standard-schema.ts';
import { readVersionOptions } from './version-options.ts';

declare const payloadType: unique symbol;
declare const replyType: unique symbol;
declare const handlerPayloadType: unique symbol;
declare const handlerReplyType: unique symbol;
declare const refusalsType: unique symbol;
declare const refusalInputsType: unique symbol;
declare const schemaType: unique symbol;

/**
 * The refusals (expected errors) that a message declares, as a map from each name to the type of its details
 * (`void` for none).
 */
export type Refusals<F> = { readonly [K in keyof F]: object | void };

/** The refusal type of a message that declares no expected errors. */
export type NoRefusals = Record<never, never>;

/** The schema of each refusal's details, by the refusal's name. `undefined` declares a refusal without details. */
export type RefusalSchemas = Readonly<Record<string, StandardSchema | undefined>>;

/** The part of a message declaration that carries the types of its refusals (expected errors). */
export interface Refusing<F> {
  readonly [refusalsType]?: F;
  /** The schemas of the refusals' details. It is present if the message was declared with {@link refusals}. */
  readonly refusals?: RefusalSchemas | undefined;
}

/** Marks refusals that have schemas, and carries the schemas' input types, which `refuse` takes. */
export interface RefusalInputs<I> {
  readonly [refusalInputsType]: I;
}

/**
 * Records the type of the schema of a message's reply or values, or of a topic. It is `never` if there is no schema, and
 * `unknown` in a type that is written by hand. As the parameter of a method, it doesn't affect assignability.
 */
export interface SchemaMark<S> {
  [schemaType]?(schema: S): void;
}

type SendsValues<M> = M extends { readonly kind: 'tell' | 'ask' }
  ? [Exclude<ReplyOf<M>, void>] extends [never]
    ? false
    : unknown extends ReplyOf<M>
      ? false
      : true
  : true;

type HasDetailsWithoutSchema<M> =
  M extends Refusing<infer F>
    ? F extends RefusalInputs<unknown>
      ? false
      : { [K in keyof F]: keyof F[K] extends never ? false : true }[keyof F]
    : false;

/**
 * Is true if the type of a message or a topic says that its reply, its values or the details of a refusal have no
 * schema. A gateway's `expose` doesn't accept it.
 */
export type LacksSchema<M> =
  M extends SchemaMark<infer S>
    ? unknown extends S
      ? false
      : true extends HasDetailsWithoutSchema<M> | ([S] extends [never] ? SendsValues<M> : false)
        ? true
        : false
    : false;

/** A message or a protocol with documentation, which a gateway puts into its OpenAPI document. */
export interface Described {
  readonly description?: string | undefined;
}

/**
 * The options of {@link tell}. Set both when you change the payload type of a message that is stored, as an outbox
 * message or a reminder. They don't apply to messages that are sent through a ref.
 */
export interface TellOptions<P> {
  /**
   * The version of the payload type, which is stored with each message. A message of a higher version waits for a node
   * that declares it.
   * @defaultValue 1
   */
  readonly version?: number | undefined;
  /** Converts a stored payload of any earlier version to the current type. It runs on delivery, before the schema. */
  readonly migrate?: ((payload: never, version: number) => P) | undefined;
}

/** The declaration of a message without a reply. The sender passes a `P`, and the handler gets an `HP`. */
export interface TellSpec<P, F = NoRefusals, HP = P, S = unknown>
  extends Refusing<F>, SchemaMark<S>, Described, TellOptions<unknown> {
  readonly kind: 'tell';
  readonly payload: StandardSchema | undefined;
  readonly [payloadType]?: P;
  readonly [handlerPayloadType]?: HP;
}

/**
 * The declaration of a message with one reply. The caller passes a `P` and gets an `R`. The handler gets an `HP` and
 * returns an `HR`, which differ from those only if a schema has a default or a transform.
 */
export interface AskSpec<P, R, F = NoRefusals, HP = P, HR = R, S = unknown>
  extends Refusing<F>, SchemaMark<S>, Described {
  readonly kind: 'ask';
  readonly payload: StandardSchema | undefined;
  readonly reply: StandardSchema | undefined;
  readonly [payloadType]?: P;
  readonly [handlerPayloadType]?: HP;
  readonly [replyType]?: R;
  readonly [handlerReplyType]?: HR;
}

/** The declaration of a message whose reply is a stream of values. Its types are as in {@link AskSpec}. */
export interface StreamSpec<P, T, F = NoRefusals, HP = P, HT = T, S = unknown>
  extends Refusing<F>, SchemaMark<S>, Described {
  readonly kind: 'stream';
  readonly payload: StandardSchema | undefined;
  readonly reply: StandardSchema | undefined;
  readonly [payloadType]?: P;
  readonly [handlerPayloadType]?: HP;
  readonly [replyType]?: T;
  readonly [handlerReplyType]?: HT;
}

/**
 * The declaration of a value that is computed from an actor's state. `U` is true if each user has their own value.
 * Code that doesn't know views reads one as a stream of whole values.
 */
export interface ViewSpec<
  P,
  T,
  F = NoRefusals,
  U extends boolean = boolean,
  HP = P,
  HT = T,
  S = unknown,
> extends StreamSpec<P, T, F, HP, HT, S> {
  readonly view: { readonly perUser: U };
}

/** The declaration of any message. */
export type MessageSpec = TellSpec<unknown> | AskSpec<unknown, unknown> | StreamSpec<unknown, unknown>;
/** The message declarations of a protocol, by name. */
export type Messages = Readonly<Record<string, MessageSpec>>;

/** The four types of a message declaration. */
type TypesOf<S> =
  S extends TellSpec<infer P, unknown, infer HP>
    ? { payload: P; handlerPayload: HP; handlerReply: never; reply: never }
    : S extends AskSpec<infer P, infer R, unknown, infer HP, infer HR>
      ? { payload: P; handlerPayload: HP; handlerReply: HR; reply: R }
      : S extends StreamSpec<infer P, infer T, unknown, infer HP, infer HT>
        ? { payload: P; handlerPayload: HP; handlerReply: HT; reply: T }
        : never;

/** The payload that the sender of a message passes: the input type of its schema. */
export type PayloadOf<S> = TypesOf<S>['payload'];
/** The payload that the handler of a message gets: the output type of its schema. */
export type HandlerPayloadOf<S> = TypesOf<S>['handlerPayload'];
/** The reply or value that the handler of a message returns: the input type of its schema. */
export type HandlerReplyOf<S> = TypesOf<S>['handlerReply'];
/** The reply or value that the caller gets: the output type of its schema. */
export type ReplyOf<S> = TypesOf<S>['reply'];

/** The typed contract of an actor. `M` is the record of messages that was passed to {@link protocol}. */
export interface Protocol<M extends Messages = Messages> extends Described {
  readonly name: string;
  readonly messages: M;
  /** The run-time description of each message, by name. */
  readonly methods: ReadonlyMap<string, Method>;
}

/**
 * Declares the refusals (expected errors) of a message by their types. Use it when the message's other types
 * are inferred from schemas. A gateway sends no details without a schema.
 *
 * @example
 * ask(amountSchema, amountSchema, refusals<{ tooLow: { atLeast: number } }>())
 */
export function refusals<F extends Refusals<F>>(): Refusing<F>;
/**
 * Declares refusals with a schema for their details. `refuse` applies the schema, and a gateway puts it into its OpenAPI document.
 * A gateway sends the details only if the schema also accepts its own output.
 * @example
 * ask(amountSchema, amountSchema, refusals({ tooLow: z.object({ atLeast: z.number() }), closed: undefined }))
 */
export function refusals<S extends Readonly<Record<keyof S, StandardSchema<object> | undefined>>>(
  schemas: S,
): Refusing<
  {
    [K in keyof S]: S[K] extends StandardSchema<infer D extends object, unknown> ? D : void;
  } & RefusalInputs<{ [K in keyof S]: S[K] extends StandardSchema<unknown, infer D> ? D : void }>
>;
export function refusals(schemas?: RefusalSchemas): Refusing<unknown> {
  return { refusals: schemas ?? {} };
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

// `tell`, `ask` and `stream` each start with an overload that has no type parameters. Without it, TypeScript
// would infer the payload of a plain `tell()` as `unknown` instead of `void`.

/**
 * Declares a one-way message. The type arguments are the payload and the refusals. If you pass a schema
 * instead, the receiver validates every payload with it: the handler gets the parsed value, and an invalid
 * payload becomes a dead letter. The last argument may be {@link TellOptions}.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if an option is invalid.
 * @example
 * const Counter = protocol('counter', { add: tell<number>(), reset: tell() });
 * const add = tell<{ by: number }>({ version: 2, migrate: (by: number) => ({ by }) });
 */
export function tell(): TellSpec<void>;
export function tell<P, F extends Refusals<F> = NoRefusals>(
  options: TellOptions<P> & { readonly '~standard'?: undefined },
): TellSpec<P, F, P, never>;
export function tell<P, F extends Refusals<F>, PI = P>(
  payload: StandardSchema<P, PI> | undefined,
  refused: Refusing<F>,
  options?: TellOptions<NoInfer<PI>>,
): TellSpec<PI, F, P, never>;
export function tell<P, F extends Refusals<F> = NoRefusals, PI = P>(
  payload: StandardSchema<P, PI>,
  options: TellOptions<NoInfer<PI>>,
): TellSpec<PI, F, P, never>;
export function tell<P, F extends Refusals<F> = NoRefusals, PI = P>(
  payload?: StandardSchema<P, PI>,
): TellSpec<PI, F, P, never>;
export function tell(...args: (object | undefined)[]): TellSpec<unknown, unknown> {
  const last = Object(args.at(-1)) as object;
  const hasOptions = !('~standard' in last) && ('version' in last || 'migrate' in last);
  const options = hasOptions && readVersionOptions(args.pop() as TellOptions<unknown>);
  const [payload, refused] = args as [StandardSchema?, Refusing<unknown>?];
  return { ...refused, ...options, kind: 'tell', payload };
}

/**
 * Declares a request with one reply. The type arguments are the payload, the reply and the refusals. If you
 * pass schemas, the receiver validates the payload and the caller validates the reply, each with its own copy
 * of the protocol. An invalid value rejects with ACTOR_PAYLOAD_INVALID, and for an invalid reply the outcome
 * is unknown.
 * @example
 * const Stock = protocol('stock', { count: ask<{ sku: string }, number>() });
 */
export function ask(): AskSpec<void, void>;
export function ask<P, R = void, F extends Refusals<F> = NoRefusals, PI = P, RI = R>(
  payload?: StandardSchema<P, PI>,
  reply?: undefined,
  refused?: Refusing<F>,
): AskSpec<PI, R, F, P, RI, never>;
export function ask<P, R = void, F extends Refusals<F> = NoRefusals, PI = P, RI = R>(
  payload?: StandardSchema<P, PI>,
  reply?: StandardSchema<R, RI>,
  refused?: Refusing<F>,
): AskSpec<PI, R, F, P, RI, StandardSchema>;
export function ask(
  payload?: StandardSchema,
  reply?: StandardSchema,
  refused?: Refusing<unknown>,
): AskSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'ask', payload, reply };
}

/**
 * Declares a request whose reply is a stream of values. The type arguments are the payload, the value and the
 * refusals. The caller validates each value like a reply, and the first invalid value ends the stream.
 * @example
 * const Ticker = protocol('ticker', { prices: stream<{ sku: string }, number>() });
 */
export function stream(): StreamSpec<void, void>;
export function stream<P, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  payload?: StandardSchema<P, PI>,
  value?: undefined,
  refused?: Refusing<F>,
): StreamSpec<PI, T, F, P, TI, never>;
export function stream<P, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  payload?: StandardSchema<P, PI>,
  value?: StandardSchema<T, TI>,
  refused?: Refusing<F>,
): StreamSpec<PI, T, F, P, TI, StandardSchema>;
export function stream(
  payload?: StandardSchema,
  value?: StandardSchema,
  refused?: Refusing<unknown>,
): StreamSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'stream', payload, reply: value };
}

/**
 * Declares a view: a value that is computed from the actor's state, and that callers read or watch with `live(ref)`.
 * The type arguments are the parameters, the value and the refusals. If you pass schemas, the actor validates both.
 * Readers may apply the value's schema again, so it must accept its own output unchanged.
 *
 * Pools and routers have no views, because each of their actors has its own state.
 * @example
 * const List = protocol('list', { items: view(undefined, z.array(z.string())), item: view<number, string>() });
 */
export function view<P = void, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  params?: StandardSchema<P, PI>,
  value?: undefined,
  refused?: Refusing<F>,
): NoInfer<ViewSpec<PI, T, F, false, P, TI, never>>;
export function view<P = void, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  params?: StandardSchema<P, PI>,
  value?: StandardSchema<T, TI>,
  refused?: Refusing<F>,
): NoInfer<ViewSpec<PI, T, F, false, P, TI, StandardSchema>>;
export function view(
  params?: StandardSchema,
  value?: StandardSchema,
  refused?: Refusing<unknown>,
): ViewSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'stream', payload: params, reply: value, view: { perUser: false } };
}

/**
 * Declares a {@link view} whose function also receives the `subject` of the user who reads it. It is computed once
 * for each user, so keep data that all users see in a separate `view()`.
 * @example
 * const Game = protocol('game', { table: view<void, Card[]>(), hand: userView<void, Card[]>() });
 */
export function userView<P = void, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  params?: StandardSchema<P, PI>,
  value?: undefined,
  refused?: Refusing<F>,
): NoInfer<ViewSpec<PI, T, F, true, P, TI, never>>;
export function userView<P = void, T = void, F extends Refusals<F> = NoRefusals, PI = P, TI = T>(
  params?: StandardSchema<P, PI>,
  value?: StandardSchema<T, TI>,
  refused?: Refusing<F>,
): NoInfer<ViewSpec<PI, T, F, true, P, TI, StandardSchema>>;
export function userView(
  params?: StandardSchema,
  value?: StandardSchema,
  refused?: Refusing<unknown>,
): ViewSpec<unknown, unknown, unknown> {
  return { ...refused, kind: 'stream', payload: params, reply: value, view: { perUser: true } };
}

const messageKinds: readonly MessageKind[] = ['tell', 'ask', 'stream'];
const namePattern = /^[A-Za-z][A-Za-z0-9_-]*$/;

/**
 * Defines a protocol, which is the set of messages that an actor handles. Nodes identify protocols by `name`,
 * so the name must be unique in a cluster.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a name is empty, contains invalid characters or is
 * special in JavaScript (such as `then` or `constructor`), or if a message was not created by
 * `tell()`, `ask()`, `stream()` or `view()`.
 *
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
  const created = makeProtocol(name, messages);
  requireOneSchemaPerRefusal(messages);
  return created;
}

/**
 * Rejects conflicting schemas, because `refuse` and `isRefusal` identify a refusal by name alone, regardless
 * of its message.
 */
function requireOneSchemaPerRefusal(messages: Messages): void {
  const schemas = new Map<string, unknown>();
  for (const [key, spec] of Object.entries(messages))
    for (const [name, schema] of Object.entries(spec.refusals ?? {})) {
      const path = `messages.${key}`;
      if (schemas.has(name) && schemas.get(name) !== schema) {
        const why = `${path}: another message declares the refusal "${name}" with a different schema. Share one schema.`;
        throw configError(why, { path });
      }
      schemas.set(name, schema);
    }
}

/** @internal Creates a protocol without validating its names. */
export function makeProtocol<const M extends Messages>(name: string, messages: M): Protocol<M> {
  const methods = new Map<string, Method>();
  for (const [key, spec] of Object.entries(messages)) {
    const kind: MessageKind | undefined = (spec as MessageSpec | undefined)?.kind;
    if (kind === undefined || !messageKinds.includes(kind)) throw invalidSpecError(`messages.${key}`, spec);
    const reply = spec.kind === 'tell' ? undefined : spec.reply;
    const declaredView = (spec as Partial<ViewSpec<unknown, unknown>>).view;
    methods.set(key, new Method(key, kind, methods.size, spec.payload, reply, name, declaredView));
  }
  return Object.freeze({ name, messages, methods });
}

function invalidSpecError(path: string, value: unknown): ActorError {
  return configError(`${path} must be created by tell(), ask() or stream().`, { path, value });
}

function requireName(name: string, path: string): void {
  if (namePattern.test(name) && name !== 'then' && !(name in Object.prototype)) return;
  throw configError(
    `${path}: "${name}" is not a valid protocol or message name. Use letters, digits, "-" and "_".`,
    { path, value: name },
  );
}

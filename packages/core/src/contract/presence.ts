// Defines presence protocols, which list the users who are in a room or a document, each with a small state
// such as "typing". `@actor/gateway` has the entity, and `@actor/client/presence` has the client.

import { configError } from '../errors.ts';
import type { Method } from './method.ts';
import {
  type Protocol,
  protocol,
  refusals,
  stream,
  type StreamSpec,
  view,
  type ViewSpec,
} from './protocol.ts';
import { type SchemaResult, type StandardSchema, validate } from './standard-schema.ts';
import { stripFields } from './strip-fields.ts';

/** A user in a presence list. */
export interface PresentUser<S, P = never> {
  /** The user's id, as returned by the gateway's `authenticate`. */
  readonly subject: string;
  /** The state of the user's tab that joined or changed last. The client chooses it. */
  readonly state: S;
  /** The fields that the server has set for that tab with `withProfile`, if any. A client can't change them. */
  readonly profile?: P | undefined;
}

/** The payload with which a tab joins a presence list. */
export interface PresenceJoin<S> {
  readonly state: S;
  /** How long the tab has had this state. It restores the order of a user's tabs when they rejoin after a move. */
  readonly ageMs?: number | undefined;
}

/** The value of a presence protocol's view. */
export interface PresenceList<S, P = never> {
  /** The users, sorted by subject. */
  readonly users: readonly PresentUser<S, P>[];
  /**
   * The time at which the entity started with an empty list, for example after a move. It is null once all
   * tabs have had time to rejoin.
   */
  readonly refillingSinceMs: number | null;
}

/**
 * The protocol of a presence list whose users have the state `S` and the profile `P`. Create one with
 * {@link presenceProtocol}. A tab passes its state as an `Input`.
 */
export type PresenceProtocol<S, P = never, Input = S> = Protocol<{
  /** Lists the caller while the stream is open. It yields once, to confirm. */
  readonly join: StreamSpec<
    PresenceJoin<Input>,
    true,
    { full: void; anonymous: void; tooLarge: { bytes: number; stateMaxBytes: number } },
    PresenceJoin<S>
  >;
  readonly list: ViewSpec<void, PresenceList<S, P>>;
}>;

/** The schema of the profiles, if any, by the schema of `join`. */
const profileSchemas = /* @__PURE__ */ new WeakMap<StandardSchema, StandardSchema | undefined>();

/**
 * Returns true if the message is the `join` stream of a presence protocol.
 * @experimental
 */
export const isPresenceJoin = ({ payload }: Method): boolean =>
  payload !== undefined && profileSchemas.has(payload);

/** Returns the schema of a presence protocol's profiles, or undefined if it declares none. */
export function profileSchemaOf({ methods }: Protocol): StandardSchema | undefined {
  const join = methods.get('join')?.payload;
  return join && profileSchemas.get(join);
}

/**
 * Declares a presence list. Pass the protocol to `presenceEntity` on the server, and use its type in the page.
 * @param state - The schema of a user's state. Every user who can read the list sees its output.
 * @param profile - The schema of the fields that only the server can set, such as a display name. Like the schema of a view, it
 * must accept its own output unchanged.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name or a schema is invalid.
 * @example
 * export const People = presenceProtocol('people', z.object({ isTyping: z.boolean() }));
 */
export function presenceProtocol<S, P = never, Input = S>(
  name: string,
  state: StandardSchema<S, Input>,
  profile?: StandardSchema<P>,
): PresenceProtocol<S, P, Input> {
  requireSchema(name, 'state', state);
  if (profile !== undefined) requireSchema(name, 'profile', profile);
  const join = schemaOf<PresenceJoin<S>, PresenceJoin<Input>>((payload) => parseJoin(payload, state));
  profileSchemas.set(join, profile);
  return protocol(name, {
    join: stream(
      join,
      trusted<true>(),
      refusals({
        full: undefined,
        anonymous: undefined,
        tooLarge: trusted<{ bytes: number; stateMaxBytes: number }>(),
      }),
    ),
    list: view(
      undefined,
      schemaOf((list) => ({ value: filterList(list as PresenceList<S, P>, state, profile) })),
    ),
  });
}

function requireSchema(name: string, path: string, schema: Partial<StandardSchema> | undefined): void {
  if (typeof schema?.['~standard']?.validate === 'function') return;
  const why = `presenceProtocol("${name}") needs a schema for the ${path} of a user, such as z.object({}).`;
  throw configError(why, { path });
}

function parseJoin<S>(payload: unknown, schema: StandardSchema<S, unknown>): SchemaResult<PresenceJoin<S>> {
  const { state, ageMs = 0 } = (payload ?? {}) as Partial<PresenceJoin<unknown>>;
  if (!Number.isFinite(ageMs) || ageMs < 0)
    return { issues: [{ path: ['ageMs'], message: 'must be a number of at least 0' }] };
  const result = validate(schema, state);
  if (result.issues !== undefined)
    return { issues: result.issues.map(({ message, path = [] }) => ({ message, path: ['state', ...path] })) };
  return { value: { state: result.value, ageMs } };
}

/** A state was parsed when its tab joined, so it is only stripped. A profile that its schema rejects is left out. */
function filterList<S, P>(
  list: PresenceList<S, P>,
  stateSchema: StandardSchema<S, unknown>,
  profileSchema: StandardSchema<P> | undefined,
): PresenceList<S, P> {
  const users = list.users.map(({ subject, state, profile }) => {
    const user = { subject, state: stripFields(stateSchema, state) as S };
    const result = profile === undefined ? undefined : profileSchema && validate(profileSchema, profile);
    return result === undefined || result.issues !== undefined ? user : { ...user, profile: result.value };
  });
  return { ...list, users };
}

const schemaOf = <T, Input = T>(parse: (value: unknown) => SchemaResult<T>): StandardSchema<T, Input> => ({
  '~standard': { version: 1, vendor: 'actor', validate: parse },
});

/** Returns a schema for the values that the entity builds itself. */
const trusted = <T>(): StandardSchema<T> => schemaOf((value) => ({ value: value as T }));

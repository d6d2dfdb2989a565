// Authorizes calls by running the application's `to` and `allow` functions. If
// one of these functions throws or hangs, the client still gets a timely error, and the cause is logged.

import {
  type ActorError,
  type ActorRef,
  type Counter,
  isActorError,
  isActorRef,
  type User,
} from '@actor/core';
import { type ClientTarget, isThenable, type Method, shortHash } from '@actor/core/internal';
import { withTimeout } from '@actor/core/plugin';
import type { GatewayContext } from '../context.ts';
import { markCausedByLimit } from '../limits.ts';
import { authenticateFailedError } from './authenticator.ts';
import type { ExposedMessage, ExposedTopic } from './exposures.ts';
import { forbiddenError, invalidPayloadError, publicError, unavailable } from './failures.ts';
import type { Login } from './login.ts';
import { PendingDecisions } from './pending-decisions.ts';

const decisionTimeoutMs = 5_000;
const nameMaxChars = 256;

/**
 * Validates a name or key that a client sent, and returns it.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID
 */
export function requireShortString(label: string, value: unknown): string {
  if (typeof value === 'string' && value.length <= nameMaxChars && value.isWellFormed()) return value;
  const error = invalidPayloadError(`The ${label} must be a string of at most ${nameMaxChars} characters.`);
  throw typeof value === 'string' && value.length > nameMaxChars
    ? markCausedByLimit('nameMaxChars', error)
    : error;
}

/**
 * Returns the deduplication key of a reliable call. The client's key is hashed together with the user's id,
 * so it can't collide with the key of another user or of a reminder.
 */
export function toDeduplicationKey({ subject }: User, { kind }: Method, given: unknown): string {
  const key = requireShortString(`key of a reliable ${kind}`, given);
  if (key === '') throw invalidPayloadError(`The key of a reliable ${kind} must not be empty.`);
  return shortHash(JSON.stringify([subject, key]));
}

export class Authorizer {
  readonly pendingDecisions: PendingDecisions;
  readonly #context: GatewayContext;
  readonly #decisionCounter: Counter;

  constructor(context: GatewayContext) {
    this.#context = context;
    this.pendingDecisions = new PendingDecisions(context.runtime);
    this.#decisionCounter = context.metrics.counter(
      'actor_gateway_decisions_total',
      'Number of calls of to() and allow(), by result.',
    );
  }

  /**
   * Runs the application's `to` function, and returns the actor to which the user may send the message.
   * @throws {@link ActorError} ACTOR_FORBIDDEN, a refusal (an error declared by the protocol) that
   * `to` threw, or a retryable error if `to` failed or timed out.
   */
  async authorizeCall({ protocol, method, to }: ExposedMessage, user: User, key: string): Promise<ActorRef> {
    const { name } = protocol;
    const decision = this.#runDecision(
      `to() of "${name}"`,
      () => to({ user, key, message: method.name }),
      (reached) => {
        if (!reached || isActorRef(reached)) return reached || undefined;
        if ('toClientRef' in Object(reached)) return (reached as ClientTarget).toClientRef();
        throw new TypeError(
          `to() returned a ${typeof reached}. Return a ref or a run's handle, or undefined to deny access.`,
        );
      },
    );
    const ref = await this.pendingDecisions.track(user.subject, decision);
    if (ref === undefined) throw forbiddenError(name);
    return ref as ActorRef;
  }

  /**
   * Checks that the user may still read an open stream from the actor `ref`.
   * @throws the errors of {@link authorizeCall}, and a retryable error if the login is suspended or `to` returns a
   * different actor than before.
   */
  async reauthorizeStream(exposed: ExposedMessage, login: Login, key: string, ref: ActorRef): Promise<void> {
    if (login.isSuspended) throw authenticateFailedError('unknown');
    const { user } = login;
    const { address } = await this.authorizeCall(exposed, user, key).catch((error: ActorError) => {
      // The stream's handler has already started. The error's outcome must therefore be
      // `unknown`, because `none` would tell the client that the call never ran.
      throw Object.assign(error, { outcome: 'unknown' });
    });
    if (address !== ref.address)
      throw unavailable('This key now refers to a different actor. Open the stream again.', 'unknown');
  }

  /**
   * Runs `allow`, and resolves if the user may subscribe to the topic.
   * @throws the same errors as {@link authorizeCall}.
   */
  async authorizeSubscription({ topic, allow }: ExposedTopic, user: User, key: string): Promise<void> {
    const decision = this.#runDecision(
      `allow() of "${topic.name}"`,
      () => allow({ user, key }),
      (result) => {
        if (!result || result === true) return result || undefined;
        throw new TypeError(`allow() returned a ${typeof result}. Return true or false.`);
      },
    );
    const isAllowed = await this.pendingDecisions.track(user.subject, decision);
    if (isAllowed === undefined) throw forbiddenError(topic.name);
  }

  /** Checks that the user may still have an open subscription. */
  async reauthorizeSubscription(exposed: ExposedTopic, login: Login, key: string): Promise<void> {
    if (login.isSuspended) throw authenticateFailedError();
    await this.authorizeSubscription(exposed, login.user, key);
  }

  /** Calls the application's `decide`, and returns what `interpret` makes of its result. */
  async #runDecision<T>(label: string, decide: () => unknown, interpret: (result: unknown) => T): Promise<T> {
    const { runtime, clientLog, limits } = this.#context;
    const onTimeout = (): never => {
      limits.recordHit('decisionMs', { max: decisionTimeoutMs, function: label });
      throw new Error(`${label} did not finish within ${decisionTimeoutMs} ms.`);
    };
    try {
      const decided = decide();
      const result = interpret(
        isThenable(decided)
          ? await withTimeout(decided, { runtime, timeoutMs: decisionTimeoutMs, onTimeout })
          : decided,
      );
      this.#decisionCounter.add(1, { result: result === undefined ? 'refused' : 'allowed' });
      return result;
    } catch (error) {
      const isRefusal = isActorError(error, 'ACTOR_REFUSED');
      this.#decisionCounter.add(1, { result: isRefusal ? 'refused' : 'failed' });
      if (isRefusal) throw error;
      clientLog.error({ err: error }, `${label} failed`);
      throw publicError('ACTOR_REMOTE', `${label} failed at the gateway.`, {
        outcome: 'none',
        retryable: true,
      });
    }
  }
}

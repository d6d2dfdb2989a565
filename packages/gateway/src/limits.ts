// Reports that a limit of the gateway was hit. Every hit is counted in one metric, and each limit is logged at most once a minute.

import type { PartContext } from '@actor/cluster';
import { type Counter, isActorError } from '@actor/core';
import type { Settings } from './options.ts';

/**
 * The log text that describes the effect of hitting each limit. A configurable limit has the name of its
 * option.
 */
const logTextByLimit = {
  // Limits that are options of the gateway.
  frameMaxBytes: 'a frame or request body of a client was rejected',
  callsPerSecond: 'calls of a client are delayed, or rejected over HTTP',
  openCallsMax: 'further asks of a client are delayed or rejected, or further streams are rejected',
  topicsMax: 'a subscription was rejected',
  nodeTopicsMax: 'a subscription to another topic was rejected',
  viewsMax: 'a watch of a view or a presence join was rejected',
  subjectViewsMax: 'a watch of another distinct view by the same user was rejected',
  nodeViewsMax: 'a watch of another distinct view was rejected',
  sessionMaxBytes: 'a value was too large to send, or a client is lagging and its calls are paused',
  subjectMaxBytes:
    'a call, a reply, a stream or a disconnected session of a user was dropped, or a view is delayed',
  subjectSessionsMax: 'a session of a user was rejected, or replaced a disconnected one',
  sessionsMax: 'a session was rejected, or replaced a disconnected one',
  handshakesMax: 'a connection or request was rejected before authentication',
  askMaxMs: 'a call timed out earlier than its client requested',
  resumeMs: 'a session ended because its client did not reconnect',
  beatMs: 'a connection was closed because it did not answer a ping',
  // Limits that are options of an actor.
  streamsMax: 'an actor rejected a stream; this is an option of the actor',
  viewStreamsMax: 'an actor rejected a watch of a view; this is an option of the actor',
  subjectStreamsMax: 'an actor rejected another stream of the same user; this is an option of the actor',
  // Limits that can't be configured.
  helloMaxBytes: 'a connection was rejected because its first frame, with the token, is too large',
  helloMs: 'a connection was closed because it sent no hello',
  windowBytes: 'a session was ended because its client ignored flow control',
  controlFramesPerSecond: 'a connection was closed because it sent too many control frames',
  watchesPerSecond: 'a watch of a view or a presence join was rejected',
  nameMaxChars: 'a call was rejected because a name or key is too long',
  payloadDepthMax: 'a call was rejected because its payload is nested too deeply',
  decisionMs: 'a call was rejected because to() or allow() took too long',
  authenticateMs: 'a client was rejected or not checked again, because authenticate() took too long',
  outageMaxMs:
    'a session or an event stream permits nothing, because authenticate() has been failing for too long',
  unreadMaxBytes: 'a topic value was skipped because the subscriber is lagging',
  readyHoldMs: 'a subscription was not ready in time, so later calls of its client stopped waiting for it',
  replyHoldMs: "a client's views did not catch up with a reply in time, so they were marked as stale",
  errorReadMs:
    'an HTTP connection was closed because its client did not read an error or the end of a stream',
  relayOpenMs: 'the node that holds a session did not reply, so the client gets a new session',
  relayRecheckMs: 'recheck() failed because another gateway did not confirm in time',
  relayMailboxMax: 'a message from another gateway was dropped, which closes a relayed connection',
  relayQueueMaxBytes:
    'a relayed connection was closed because too much was queued for the node of its session',
} as const;

export type Limit = keyof typeof logTextByLimit;

/** The number of watches and presence joins that a client may open per second: all of its views, and 100 more. */
export const watchesPerSecond = ({ viewsMax }: Settings): number => viewsMax + 100;

export const limitNames = Object.keys(logTextByLimit) as readonly Limit[];

/**
 * The limits that slow or unreliable client networks hit routinely. They are logged at info level, not as
 * warnings.
 */
const limitsLoggedAtInfoLevel: ReadonlySet<Limit> = new Set([
  'resumeMs',
  'beatMs',
  'helloMs',
  'unreadMaxBytes',
]);
const logIntervalMs = 60_000;

const limitByError = new WeakMap<object, Limit>();

/**
 * Marks an error as caused by a limit, for code that has no access to
 * `Limits`. The code that catches the error passes it to `Limits.recordHitFromError`.
 */
export function markCausedByLimit<E extends Error>(limit: Limit, error: E): E {
  limitByError.set(error, limit);
  return error;
}

export class Limits {
  readonly #partContext: PartContext;
  readonly #settings: Settings;
  readonly #hitCounter: Counter;
  readonly #lastLogByLimit = new Map<Limit, { atMs: number; hitsSince: number }>();

  constructor(part: PartContext, settings: Settings) {
    this.#partContext = part;
    this.#settings = settings;
    this.#hitCounter = part.metrics.counter(
      'actor_gateway_limit_hits_total',
      'Number of times that a limit was hit, by limit.',
    );
  }

  /**
   * Counts a hit of a limit, and logs it at most once a minute.
   * @param fields - Extra fields for the log line, such as `subject`. Never pass a token or a session id.
   */
  recordHit(limit: Limit, fields?: object): void {
    const { logger, runtime } = this.#partContext;
    const { path } = this.#settings;
    this.#hitCounter.add(1, { path, limit });
    const nowMs = runtime.monotonicMs();
    const last = this.#lastLogByLimit.get(limit) ?? { atMs: -Infinity, hitsSince: 0 };
    last.hitsSince += 1;
    if (nowMs - last.atMs < logIntervalMs) return;
    this.#lastLogByLimit.set(limit, { atMs: nowMs, hitsSince: 0 });
    const max: unknown = Reflect.get(this.#settings, limit);
    logger[limitsLoggedAtInfoLevel.has(limit) ? 'info' : 'warn'](
      { path, limit, max, hits: last.hitsSince, ...fields },
      `the limit ${limit} was hit: ${logTextByLimit[limit]}`,
    );
  }

  /** Counts and logs a limit hit if the error was caused by a limit. Does nothing for other errors. */
  recordHitFromError(error: unknown, fields?: object): void {
    if (!isActorError(error)) return;
    const marked = limitByError.get(error);
    if (marked !== undefined) return this.recordHit(marked, fields);
    if (error.code !== 'ACTOR_STREAMS_FULL') return;
    for (const limit of ['streamsMax', 'subjectStreamsMax', 'viewStreamsMax'] as const) {
      const max = error.details?.[limit];
      if (max !== undefined) this.recordHit(limit, { max, actor: error.details?.['actor'], ...fields });
    }
  }
}

/** Returns the message of the error for a value whose JSON exceeds `sessionMaxBytes`. */
export const describeExcess = (subject: string, json: string, maxBytes: number): string =>
  `${subject} is larger than sessionMaxBytes: it has ${Buffer.byteLength(json)} bytes as JSON, and at most ${maxBytes} fit.`;

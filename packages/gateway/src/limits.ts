// Reports that a limit of the gateway was hit. Every hit is counted in one metric, and each limit is logged at most once a minute.

import type { PartContext } from '@actor/cluster';
import { type Counter, isActorError } from '@actor/core';
import type { Settings } from './options.ts';

/** What happens at each limit. A limit is named after its option, if it has one. */
const effects = {
  // Options of the gateway.
  frameMaxBytes: 'a frame or request body of a client was rejected',
  callsPerSecond: 'calls of a client are delayed, or rejected over HTTP',
  openCallsMax: 'further asks of a client are delayed or rejected, or further streams are rejected',
  topicsMax: 'a subscription was rejected',
  nodeTopicsMax: 'a subscription to another topic was rejected',
  sessionMaxBytes: 'a value was too large to send, or a client is too far behind and has to wait',
  subjectMaxBytes: 'a call, a reply, a stream or a disconnected session of a user was dropped',
  subjectSessionsMax: 'a session of a user was rejected, or replaced a disconnected one',
  sessionsMax: 'a session was rejected, or replaced a disconnected one',
  handshakesMax: 'a connection or request was rejected before authentication',
  askMaxMs: 'a call was ended before the timeout that its client asked for',
  resumeMs: 'a session ended because its client did not reconnect',
  beatMs: 'a connection was closed because it did not answer a ping',
  // Options of an actor.
  streamsMax: 'an actor rejected a stream; this is an option of the actor',
  subjectStreamsMax: 'an actor rejected another stream of the same user; this is an option of the actor',
  // Fixed limits.
  helloMaxBytes: 'a connection was rejected because its first frame, with the token, is too large',
  helloMs: 'a connection was closed because it sent no hello',
  windowBytes: 'a session was ended because its client ignored flow control',
  controlFramesPerSecond: 'a connection was closed because it sent too many control frames',
  nameMaxChars: 'a call was rejected because a name or key is too long',
  payloadDepthMax: 'a call was rejected because its payload is nested too deeply',
  decisionMs: 'a call was rejected because to() or allow() took too long',
  authenticateMs: 'a client was rejected because authenticate() took too long',
  unreadMaxBytes: 'a value of a topic was skipped because its reader is behind',
  readyHoldMs: 'a subscription was not ready in time, so later calls of its client stopped waiting for it',
  errorReadMs: 'an HTTP connection was closed because its client did not read an error response',
  relayOpenMs: 'the node of a session did not answer, so its client gets a new session',
  relayRecheckMs: 'recheck() failed because another gateway did not confirm in time',
  relayMailboxMax: 'a message from another gateway was dropped, which cuts a relayed connection',
  relayQueueMaxBytes:
    'a relayed connection was closed because too much was queued for the node of its session',
} as const;

export type Limit = keyof typeof effects;

export const limitNames = Object.keys(effects) as readonly Limit[];

/** Clients have slow networks or lose them all the time, so these are no reason for a warning. */
const routine: ReadonlySet<Limit> = new Set(['resumeMs', 'beatMs', 'helloMs', 'unreadMaxBytes']);
const logIntervalMs = 60_000;

const causes = new WeakMap<object, Limit>();

/** Marks an error as caused by a limit, in code that has no context. The code that catches the error passes it to `Limits.hitBy`. */
export function causedBy<E extends Error>(limit: Limit, error: E): E {
  causes.set(error, limit);
  return error;
}

export class Limits {
  readonly #part: PartContext;
  readonly #settings: Settings;
  readonly #hits: Counter;
  readonly #logged = new Map<Limit, { atMs: number; hitsSince: number }>();

  constructor(part: PartContext, settings: Settings) {
    this.#part = part;
    this.#settings = settings;
    this.#hits = part.metrics.counter(
      'actor_gateway_limit_hits_total',
      'Times that a limit was hit, by limit.',
    );
  }

  /** @param fields - added to the log line, such as the `subject`. Never pass a token or the id of a session. */
  hit(limit: Limit, fields?: object): void {
    const { logger, runtime } = this.#part;
    const { path } = this.#settings;
    this.#hits.add(1, { path, limit });
    const nowMs = runtime.monotonicMs();
    const last = this.#logged.get(limit) ?? { atMs: -Infinity, hitsSince: 0 };
    last.hitsSince += 1;
    if (nowMs - last.atMs < logIntervalMs) return;
    this.#logged.set(limit, { atMs: nowMs, hitsSince: 0 });
    const max: unknown = Reflect.get(this.#settings, limit);
    logger[routine.has(limit) ? 'info' : 'warn'](
      { path, limit, max, hits: last.hitsSince, ...fields },
      `the limit ${limit} was hit: ${effects[limit]}`,
    );
  }

  /** Reports the limit that caused an error, if one did. */
  hitBy(error: unknown, fields?: object): void {
    if (!isActorError(error)) return;
    const marked = causes.get(error);
    if (marked !== undefined) return this.hit(marked, fields);
    if (error.code !== 'ACTOR_STREAMS_FULL') return;
    for (const limit of ['streamsMax', 'subjectStreamsMax'] as const) {
      const max = error.details?.[limit];
      if (max !== undefined) this.hit(limit, { max, actor: error.details?.['actor'], ...fields });
    }
  }
}

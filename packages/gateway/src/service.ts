// A running gateway: its sessions, the relay to other gateways, and its HTTP requests. It doesn't use sockets
// directly, so a simulation can run it.

import type { ActorError, CapacityUsage, Unsubscribe } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { AccessContext } from './access/access.ts';
import type { Exposures } from './access/exposures.ts';
import {
  originNotAllowedError,
  publicError,
  shuttingDownError,
  tooManyHandshakesError,
  unavailable,
} from './access/failures.ts';
import { authenticateFailedError, Authenticator, type RequestHeaders } from './access/authenticator.ts';
import { Authorizer } from './access/authorizer.ts';
import type { Connection } from './connection.ts';
import type { GatewayContext } from './context.ts';
import { HttpRequests } from './http/requests.ts';
import { ReadinessWatch } from './readiness.ts';
import { Relay } from './relay/relay.ts';
import { Handshake, type HandshakeContext } from './sessions/handshake.ts';
import { Sessions } from './sessions/sessions.ts';
import { SharedViews } from './views/shared-views.ts';

/**
 * The fraction of the drain period over which clients are asked to move. The remainder is for their pending
 * replies and their reconnects.
 */
const clientMoveFractionOfDrain = 0.7;
/**
 * The fraction of the shutdown deadline that the gateway spends waiting for its clients to leave. It is just
 * under one half, because `stopOnSignal` destroys the HTTP server's remaining sockets after half of the
 * deadline.
 */
const clientWaitFractionOfDeadline = 0.45;
/** The gateway answers its unfinished HTTP calls itself, before `stopOnSignal` would cut them off. */
const requestWaitFractionOfDeadline = 0.95;
const pollIntervalMs = 20;

const notReadyError = (outcome?: 'unknown'): ActorError => unavailable('This node is not ready.', outcome);

export class GatewayService {
  readonly requests: HttpRequests;
  readonly #context: HandshakeContext;
  readonly #views: SharedViews;
  readonly #relay: Relay;
  readonly #readiness: ReadinessWatch;
  readonly #statusWatchController = new AbortController();
  readonly #stopMetrics: Unsubscribe | undefined;
  #isDraining = false;

  constructor(base: GatewayContext, exposures: Exposures) {
    const access: AccessContext = {
      ...base,
      exposures,
      authenticator: new Authenticator(base),
      authorizer: new Authorizer(base),
    };
    const views = (this.#views = new SharedViews(access));
    const sessions = new Sessions({ ...access, views });
    this.requests = new HttpRequests({ ...access, views });
    this.#relay = new Relay(base, {
      gatewayId: sessions.gatewayId,
      exposed: () => exposures.exposedNames,
      has: (session, headers) => sessions.has(session) && access.authenticator.allowsOrigin(headers),
      accept: (connection, headers) => this.accept(connection, headers),
      end: (subject) => this.#endLocalSessions(subject),
      recheck: (subject) => this.#recheckLocally(subject),
    });
    const findSession: HandshakeContext['findSession'] = (session, headers) =>
      this.#relay.findSession(session, headers);
    this.#context = { ...access, sessions, handshakes: new Set(), findSession };
    this.#stopMetrics = this.#reportGauges();
    this.#readiness = new ReadinessWatch(base, {
      move: (spreadMs, reasons) => this.#moveClients(spreadMs, reasons),
      disconnect: () => {
        sessions.end();
        this.#relay.disconnectRelayedClients(0);
        this.requests.endStreams(notReadyError('unknown'));
      },
    });
    void this.#watchNodeStatus();
  }

  /** Returns the error with which to reject a new connection, or undefined to accept it. */
  checkAdmission(headers: RequestHeaders, socket?: object): ActorError | undefined {
    const { authenticator, node, handshakes, settings } = this.#context;
    if (!authenticator.allowsOrigin(headers, socket)) return originNotAllowedError();
    if (this.#isDraining) return shuttingDownError();
    if (node.status() !== 'running')
      return unavailable(`This node is not running (its status is ${node.status()}).`);
    if (this.#readiness.refusesClients) return notReadyError();
    if (handshakes.size < settings.handshakesMax) return undefined;
    authenticator.countRefusal('limit');
    this.#context.limits.recordHit('handshakesMax');
    return tooManyHandshakesError();
  }

  accept(connection: Connection, headers: RequestHeaders): void {
    new Handshake(this.#context, connection, headers);
  }

  async end(subject: string): Promise<void> {
    this.#endLocalSessions(subject);
    await this.#relay.end(subject);
  }

  async recheck(subject: string): Promise<void> {
    const results = await Promise.allSettled([this.#recheckLocally(subject), this.#relay.recheck(subject)]);
    for (const result of results) if (result.status === 'rejected') throw result.reason;
  }

  drain(drainMs: number): void {
    const spreadMs = clientMoveFractionOfDrain * drainMs;
    this.#isDraining = true;
    // Stop watching the node's readiness. A draining node reports that it is not ready, but must keep serving
    // its clients for all of `drainMs`.
    this.#readiness.stop();
    this.#context.sessions.drain(spreadMs);
    this.#relay.drain(spreadMs);
    this.requests.drain(spreadMs);
  }

  async stop(deadlineMs: number, requestsDeadlineMs = 0): Promise<void> {
    const { runtime, sessions, handshakes } = this.#context;
    const untilMs = runtime.monotonicMs() + clientWaitFractionOfDeadline * deadlineMs;
    const requestsUntilMs = runtime.monotonicMs() + requestWaitFractionOfDeadline * requestsDeadlineMs;
    this.#statusWatchController.abort();
    this.drain(0);
    const hasClients = (): boolean => {
      const { sessions: all, cut } = sessions.collectStats();
      return all > cut || this.requests.openRequestCount > 0;
    };
    while (hasClients() && runtime.monotonicMs() < untilMs) await pause(runtime, pollIntervalMs);
    for (const handshake of handshakes) handshake.refuse(shuttingDownError());
    sessions.end();
    while (this.requests.openRequestCount > 0 && runtime.monotonicMs() < requestsUntilMs)
      await pause(runtime, pollIntervalMs);
    this.requests.stop();
    this.#stopMetrics?.();
    await this.#relay.stop();
  }

  capacity(): readonly CapacityUsage[] {
    const { sessions, handshakes, settings } = this.#context;
    const { path: scope, sessionsMax, nodeTopicsMax, nodeViewsMax, handshakesMax } = settings;
    return [
      { limit: 'gateway.sessionsMax', scope, used: sessions.size, max: sessionsMax },
      { limit: 'gateway.nodeTopicsMax', scope, used: sessions.topicCount, max: nodeTopicsMax },
      { limit: 'gateway.nodeViewsMax', scope, used: this.#views.size, max: nodeViewsMax },
      { limit: 'gateway.handshakesMax', scope, used: handshakes.size, max: handshakesMax },
    ];
  }

  inspect(): Readonly<Record<string, number>> {
    const { sessions, handshakes } = this.#context;
    return {
      ...sessions.collectStats(),
      views: this.#views.size,
      watches: this.#views.watchCount,
      relayed: this.#relay.relayedClientCount,
      handshakes: handshakes.size,
      requests: this.requests.openRequestCount,
    };
  }

  #reportGauges(): Unsubscribe | undefined {
    const { metrics, sessions, settings } = this.#context;
    const { path } = settings;
    const sessionGauge = metrics.gauge('actor_gateway_sessions', 'Number of client sessions on this node.');
    const viewGauge = metrics.gauge('actor_gateway_views', 'Number of distinct views that clients watch.');
    const watchGauge = metrics.gauge('actor_gateway_watches', 'Number of watches of views by clients.');
    return metrics.beforeRead?.(() => {
      const { sessions: all, cut } = sessions.collectStats();
      sessionGauge.set(all - cut, { path, state: 'connected' });
      sessionGauge.set(cut, { path, state: 'cut' });
      viewGauge.set(this.#views.size, { path });
      watchGauge.set(this.#views.watchCount, { path });
    });
  }

  #moveClients(spreadMs: number, reasons: readonly string[]): void {
    const { sessions, logger } = this.#context;
    const clients = sessions.size + this.#relay.relayedClientCount;
    if (clients > 0)
      logger.warn(
        { clients, reasons },
        'this node is not ready, so its gateway is moving its clients to other nodes',
      );
    sessions.scheduleClientMoves(spreadMs);
    this.#relay.disconnectRelayedClients(spreadMs);
  }

  #endLocalSessions(subject: string): void {
    const { authenticator, sessions } = this.#context;
    const error = publicError('ACTOR_UNAUTHENTICATED', 'The server ended all sessions of this user.', {
      outcome: 'unknown',
    });
    authenticator.signOutSubject(subject);
    sessions.end(error, subject);
    this.requests.end(error, subject);
  }

  /** @throws {@link ActorError} if `authenticate` failed, because the user's credentials may then be revoked. */
  async #recheckLocally(subject: string): Promise<void> {
    const { authorizer, sessions } = this.#context;
    const results: boolean[] = [];
    await authorizer.pendingDecisions.recheck(subject, async () =>
      results.push(
        ...(await Promise.all([sessions.recheck(subject), this.requests.recheck(subject)])).flat(),
      ),
    );
    if (results.includes(false)) throw authenticateFailedError();
  }

  /**
   * Drains the gateway when its node leaves the cluster or fails. The process may keep running for a long
   * time, but can't serve any client.
   */
  async #watchNodeStatus(): Promise<void> {
    for await (const event of this.#context.node.events({ signal: this.#statusWatchController.signal }))
      if (event.kind === 'status-changed' && ['leaving', 'failed'].includes(event.status)) this.drain(0);
  }
}

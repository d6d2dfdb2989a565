// Opens outgoing links. Frames for an address are queued until a link is up, or dropped after too many failed
// attempts.

import type { Socket } from 'node:net';
import { type ActorError, formatAddress, type Logger, type NodeAddress, type Runtime } from '@actor/core';
import { aboutPeer, type Backoff, backoffMs, type Lane, lanes, withJitter } from '@actor/core/plugin';
import { checkPeer, confirmOutgoing } from './admission.ts';
import type { CircuitBreaker } from './circuit-breaker.ts';
import { DialQueue } from './dial-queue.ts';
import type { Frame } from './frame.ts';
import { attemptConnection, refusalError } from './handshake.ts';
import { type Hello, createHello, type LocalNode } from './hello.ts';
import type { Link } from './link.ts';
import type { LinkTable } from './link-table.ts';
import { logOutage, logRecovery } from './outage-log.ts';
import { Route } from './route.ts';
import type { Security } from './security.ts';

/** The dial settings that can change at runtime. */
export interface DialSettings {
  readonly security: Security;
  readonly backoff: Backoff;
  readonly maxRetries: number;
  readonly queueMaxBytes: number;
  readonly timeoutMs: number;
}

export interface DialerOptions extends DialSettings {
  readonly self: LocalNode;
  readonly links: LinkTable;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly breaker: CircuitBreaker;
  onDialFailed(to: NodeAddress, error: ActorError): void;
}

/**
 * The timeout for redialing a peer whose link has stopped responding. It is short, so that the link is
 * replaced before the peer is declared dead.
 */
const redialTimeoutMaxMs = 2_000;

export class Dialer {
  #options: DialerOptions;
  readonly #routes = new Map<string, Route>();
  /** The outgoing links that are still opening, and the route that dialed each. */
  readonly #openingLinks = new Map<Link, Route>();
  readonly #dialQueue: DialQueue<Route>;

  constructor(options: DialerOptions) {
    this.#options = options;
    this.#dialQueue = new DialQueue(options.runtime, (route) => this.#dial(route));
  }

  applySettings(settings: DialSettings): void {
    this.#options = { ...this.#options, ...settings };
  }

  /** Restarts all dials in progress. */
  restartDials(): void {
    for (const { to } of this.#routes.values()) this.abandonDial(to);
  }

  /** Lets the next frame dial an address that is known to accept connections, however long it has been unreachable. */
  allowDial(address: NodeAddress): void {
    this.#options.breaker.endPause(formatAddress(address));
  }

  isDialing(address: NodeAddress): boolean {
    return this.#routes.get(formatAddress(address))?.isDialing === true;
  }

  /**
   * Queues the frame and starts dialing the address. Returns false if the queue is full or the address's
   * circuit breaker is open.
   */
  send(key: string, to: NodeAddress, frame: Frame, lane: Lane): boolean {
    let route = this.#routes.get(key);
    if (route === undefined) {
      if (this.#options.breaker.isOpen(key)) return false;
      route = this.#createRoute(key, to);
      const started = route;
      this.#options.runtime.microtask(() => this.#dialQueue.add(started));
    }
    const isQueued = route.queues[lane].push(frame);
    route.queues[lane].copyBorrowedFrames();
    return isQueued;
  }

  /** Requeues the unsent frames of a lost link for the next link. */
  requeueUnsent(link: Link): void {
    const unsent = lanes.map((lane) => [lane, link.takeUnsent(lane)] as const);
    if (unsent.every(([, frames]) => frames.length === 0)) return;
    const key = formatAddress(link.peer.address);
    let route = this.#routes.get(key);
    if (route === undefined) {
      route = this.#createRoute(key, link.peer.address);
      route.nodeId = link.peer.nodeId;
      this.#retryLater(route, 1);
    }
    // Put the unsent frames at the front of the queue to preserve the order. Newer frames may have been
    // queued while the link was closing, or by a link-down listener.
    for (const [lane, frames] of unsent) route.queues[lane].restore(frames);
  }

  /** Dials the peer again while its link is unresponsive. Whichever link responds first is used. */
  redial({ peer }: Link): void {
    const key = formatAddress(peer.address);
    if (this.#routes.has(key) || this.#options.breaker.isOpen(key)) return;
    const route = this.#createRoute(key, peer.address);
    route.nodeId = peer.nodeId;
    this.#dialQueue.add(route);
  }

  /**
   * Abandons the dial in progress and schedules a retry, for example because the peer's own dial was
   * accepted.
   */
  abandonDial(address: NodeAddress): void {
    const route = this.#routes.get(formatAddress(address));
    if (route?.isDialing !== true) return;
    route.cancelDial();
    this.#retryLater(route, 1);
  }

  /** Sends the frames queued for the link's address or node over the link, which has just come up. */
  onUp(link: Link): void {
    // Mark the dial that produced this link as finished. The loop below cancels the dials to this peer that
    // are still in progress, and must not cancel this one.
    this.#openingLinks.get(link)?.finishDial();
    this.#openingLinks.delete(link);
    const key = formatAddress(link.peer.address);
    this.#closeCircuit(key);
    for (const [routeKey, route] of this.#routes) {
      if (routeKey === key || route.nodeId === link.peer.nodeId) this.#flushToLink(routeKey, route, link);
    }
  }

  /** Handles an outgoing link that closed before it came up. */
  onOpenFailed(link: Link, error: Error | undefined): void {
    const route = this.#openingLinks.get(link);
    this.#openingLinks.delete(link);
    if (route === undefined || route.isEnded || !route.isDialing) return;
    route.cancelDial();
    this.#onFailed(route, (error as ActorError | undefined) ?? refusalError(route.to, 'no-such-link'));
  }

  stop(): void {
    this.#dialQueue.stop();
    for (const route of this.#routes.values()) route.end();
    this.#routes.clear();
  }

  #createRoute(key: string, to: NodeAddress): Route {
    const { queueMaxBytes, runtime } = this.#options;
    const route = new Route(to, queueMaxBytes, runtime.monotonicMs());
    this.#routes.set(key, route);
    return route;
  }

  #dial(route: Route): void {
    if (route.isEnded) return;
    const existingLink = route.nodeId === undefined ? undefined : this.#options.links.forNode(route.nodeId);
    if (existingLink?.state === 'up' && !existingLink.isSuspect) {
      this.#flushToLink(formatAddress(route.to), route, existingLink);
      return;
    }
    if (existingLink?.state === 'opening') {
      this.#retryLater(route, 1);
      return;
    }
    const linkId = Buffer.from(this.#options.runtime.randomBytes(8)).toString('hex');
    const { timeoutMs } = this.#options;
    const limitMs = existingLink?.isSuspect === true ? Math.min(timeoutMs, redialTimeoutMaxMs) : timeoutMs;
    const cancel = this.#attemptConnection(
      route.to,
      'control',
      linkId,
      route.wasRefusedAsDuplicate,
      limitMs,
      {
        onWelcome: (socket, welcome, rest) => this.#onWelcome(route, linkId, socket, welcome, rest),
        onFailed: (error, refusal) => {
          if (refusal?.reason === 'duplicate') this.#onDuplicate(route, error, refusal);
          else this.#onFailed(route, error);
        },
      },
    );
    route.startDial(cancel);
  }

  #attemptConnection(
    to: NodeAddress,
    lane: Lane,
    linkId: string,
    isFresh: boolean,
    timeoutMs: number,
    events: Parameters<typeof attemptConnection>[1],
  ): () => void {
    const { self, security, runtime } = this.#options;
    const hello = createHello(self, { kind: 'hello', lane, linkId, isFresh });
    return attemptConnection({ to, hello, security, runtime, timeoutMs }, events);
  }

  #onWelcome(route: Route, linkId: string, socket: Socket, welcome: Hello, rest: Buffer): void {
    const { self, links } = this.#options;
    const { nodeId } = welcome.identity;
    const reason = checkPeer(self, welcome);
    const decision = reason === 'none' ? confirmOutgoing(self, welcome, links.forNode(nodeId)) : reason;
    route.nodeId = nodeId;
    if (decision === 'use-mine') {
      const link = links.create(welcome, linkId, true);
      this.#openingLinks.set(link, route);
      link.add('control', socket, rest);
      this.#addLanes(route, link);
      return;
    }
    socket.destroy();
    if (decision === 'use-other') this.#retryNow(route);
    else this.#onFailed(route, refusalError(route.to, decision, welcome, self.identity.nodeId));
  }

  // Opens the connections of the link's remaining lanes. They are opened one at a time, so that a link uses
  // only one of the peer's slots for pending handshakes.
  #addLanes(route: Route, link: Link): void {
    const lane = lanes.find((each) => !link.has(each));
    if (lane === undefined) return;
    const cancel = this.#attemptConnection(route.to, lane, link.id, false, this.#options.timeoutMs, {
      onWelcome: (socket, { identity }, rest) => {
        const isSame = identity.nodeId === link.peer.nodeId && identity.incarnation === link.peer.incarnation;
        if (link.state === 'opening' && isSame) {
          link.add(lane, socket, rest);
          this.#addLanes(route, link);
          return;
        }
        socket.destroy();
        link.destroy();
      },
      onFailed: (error) => link.destroy(error),
    });
    if (link.state === 'opening') {
      route.startDial(() => {
        cancel();
        link.destroy();
      });
    }
  }

  #onDuplicate(route: Route, error: ActorError, refusal: Hello): void {
    const { nodeId, incarnation } = refusal.identity;
    route.nodeId = nodeId;
    const existingLink = this.#options.links.forNode(nodeId);
    route.wasRefusedAsDuplicate = existingLink?.peer.incarnation !== incarnation || existingLink.isSuspect;
    if (route.wasRefusedAsDuplicate) this.#countFailure(route, error);
    else this.#retryNow(route);
  }

  #retryNow(route: Route): void {
    route.finishDial();
    this.#dial(route);
  }

  #onFailed(route: Route, error: ActorError): void {
    route.wasRefusedAsDuplicate = false;
    this.#options.onDialFailed(route.to, error);
    // A listener may have stopped the transport.
    if (!route.isEnded) this.#countFailure(route, error);
  }

  #countFailure(route: Route, error: ActorError): void {
    route.finishDial();
    route.failures += 1;
    const { breaker, maxRetries } = this.#options;
    const key = formatAddress(route.to);
    // Don't retry an address whose circuit breaker has already tripped. It has been unreachable for a while,
    // so one attempt each time the breaker allows a dial is enough.
    if (error.retryable && route.failures < maxRetries && !breaker.has(key)) {
      this.#retryLater(route, route.failures);
      return;
    }
    route.end();
    this.#routes.delete(key);
    logOutage(this.#options.logger, route.to, error, breaker.trip(key, route.createdAtMs));
  }

  #retryLater(route: Route, failures: number): void {
    const { runtime, backoff } = this.#options;
    const delayMs = withJitter(backoffMs(backoff, failures), runtime.random());
    route.setRetryTimer(runtime.after(delayMs, () => this.#dialQueue.add(route)));
  }

  #closeCircuit(key: string): void {
    const downtimeMs = this.#options.breaker.close(key);
    if (downtimeMs !== undefined) logRecovery(this.#options.logger, key, downtimeMs);
  }

  #flushToLink(key: string, route: Route, link: Link): void {
    this.#routes.delete(key);
    this.#closeCircuit(key);
    this.#options.links.addAddress(link, route.to);
    let tooLarge = 0;
    for (const lane of lanes) {
      const frames = route.queues[lane].drain();
      const fitting = frames.filter((frame) => frame.byteLength <= link.frameMaxBytes);
      tooLarge += frames.length - fitting.length;
      link.sendAll(fitting, lane);
    }
    route.end();
    if (tooLarge > 0)
      this.#options.logger.warn(
        { ...aboutPeer(link.peer), frames: tooLarge, frameMaxBytes: link.frameMaxBytes },
        "dropped queued frames that exceed the peer's frameMaxBytes",
      );
  }
}

// A link to one incarnation of a node, with one connection per lane. It is up from when all three connections
// are established until one of them breaks or the peer has closed them all.

import type { Socket } from 'node:net';
import { type Runtime, type Timer, ActorError } from '@actor/core';
import { type Lane, lanes, type PeerIdentity } from '@actor/core/plugin';
import { Connection, type ConnectionOptions } from './connection.ts';
import type { Frame } from './frame.ts';
import type { Hello } from './hello.ts';
import { KeepAlive, type KeepAliveOptions } from './keep-alive.ts';

/**
 * How long the remaining lanes of a closing link may stay silent after the peer has closed the first one, in
 * milliseconds.
 */
const lingerMs = 1_000;

export interface LinkOptions extends ConnectionOptions, KeepAliveOptions {
  /** The timeout for establishing all connections of a link, in milliseconds. */
  readonly openTimeoutMs: number;
  /**
   * Returns whether the id belongs to a different cluster. This node may learn its own cluster id after the
   * link is up.
   */
  isForeignCluster(clusterId: string): boolean;
}

export interface LinkEvents {
  onUp(link: Link): void;
  onFrame(link: Link, frame: Uint8Array, lane: Lane): void;
  /** Called repeatedly while the peer doesn't respond, until it responds or the link is lost. */
  onSuspect(link: Link): void;
  /** Called once, as the last event, even for a link that never came up. */
  onDown(link: Link, error: Error | undefined): void;
}

export type LinkState = 'opening' | 'up' | 'ending' | 'down';

interface LaneConnection {
  readonly connection: Connection;
  isEnded: boolean;
  isClosed: boolean;
}

export class Link {
  readonly peer: PeerIdentity;
  readonly id: string;
  readonly isDialedHere: boolean;
  /** The largest frame that the peer accepts, in bytes. */
  readonly frameMaxBytes: number;
  readonly #clusterId: string;
  #options: LinkOptions;
  readonly #runtime: Runtime;
  readonly #events: LinkEvents;
  readonly #lanes = new Map<Lane, LaneConnection>();
  #state: LinkState = 'opening';
  #wasUp = false;
  /**
   * The timer that destroys the link if it takes too long to open, or stays silent for `lingerMs` while it is
   * closing.
   */
  #timer: Timer;
  #keepAlive: KeepAlive | undefined;

  constructor(hello: Hello, isDialedHere: boolean, options: LinkOptions, events: LinkEvents) {
    this.peer = hello.identity;
    this.id = hello.linkId;
    this.frameMaxBytes = hello.frameMaxBytes;
    this.#clusterId = hello.clusterId;
    this.isDialedHere = isDialedHere;
    this.#options = options;
    this.#runtime = options.runtime;
    this.#events = events;
    this.#timer = this.#runtime.after(options.openTimeoutMs, () =>
      this.destroy(
        new ActorError(
          'ACTOR_NO_ROUTE',
          'Timed out before all TCP connections to the peer were established.',
        ),
      ),
    );
  }

  get state(): LinkState {
    return this.#state;
  }

  /** Whether link-up has been reported. */
  get wasUp(): boolean {
    return this.#wasUp;
  }

  /** Whether the link is up but the peer has stopped responding on it, so a new link may work better. */
  get isSuspect(): boolean {
    return this.#state === 'up' && this.#keepAlive?.isSuspect === true;
  }

  has(lane: Lane): boolean {
    return this.#lanes.has(lane);
  }

  /** Adds the connection of a lane. Adding the last one brings the link up. */
  add(lane: Lane, socket: Socket, rest: Buffer): void {
    // The link may already be down: creating it closes the link that it replaces, and a listener for that
    // event may have stopped the transport.
    if (this.#state === 'down') {
      socket.destroy();
      return;
    }
    const connection = new Connection(socket, this.#options, rest);
    this.#lanes.set(lane, { connection, isEnded: false, isClosed: false });
    // Nothing is read until the link is up, so only this handler can detect a lost socket.
    socket.once('close', () => {
      if (this.#state === 'opening') this.destroy();
    });
    if (this.#lanes.size < lanes.length) return;
    this.#timer.cancel();
    this.#state = 'up';
    this.#wasUp = true;
    this.#events.onUp(this);
    // A link-up listener may have closed the link.
    if (this.state !== 'up') return;
    for (const [each, end] of this.#lanes) this.#openLane(each, end);
    this.#startKeepAlive();
  }

  applyOptions(options: LinkOptions): void {
    const { keepAliveMs } = this.#options;
    this.#options = options;
    for (const { connection } of this.#lanes.values()) connection.applyOptions(options);
    if (keepAliveMs !== options.keepAliveMs && this.#state === 'up') this.#startKeepAlive();
  }

  #startKeepAlive(): void {
    this.#keepAlive?.end();
    const connections = new Map([...this.#lanes].map(([each, end]) => [each, end.connection]));
    this.#keepAlive = new KeepAlive(connections, this.#options, {
      onCheck: () => this.#checkClusterId(),
      onSuspect: () => {
        if (this.#state === 'up') this.#events.onSuspect(this);
      },
      onLost: () =>
        this.destroy(new ActorError('ACTOR_LINK_LOST', 'The peer did not respond to keep-alive pings.')),
    });
  }

  /**
   * Queues the frame. Returns false if the lane is full, the frame is too large for the peer, or the link is
   * not up.
   */
  send(frame: Frame, lane: Lane): boolean {
    if (frame.byteLength > this.frameMaxBytes) return false;
    return this.#state === 'up' && this.#lanes.get(lane)?.connection.send(frame) === true;
  }

  sendAll(frames: readonly Frame[], lane: Lane): void {
    this.#lanes.get(lane)?.connection.sendAll(frames);
  }

  /** Flushes the queued frames and then closes the link. */
  end(): void {
    if (this.#state !== 'up') {
      this.destroy();
      return;
    }
    this.#state = 'ending';
    for (const { connection } of this.#lanes.values()) connection.end();
  }

  destroy(error?: Error): void {
    if (this.#state === 'down') return;
    this.#state = 'down';
    this.#timer.cancel();
    this.#keepAlive?.end();
    for (const { connection } of this.#lanes.values()) connection.destroy(error);
    this.#events.onDown(this, error);
  }

  /** Removes and returns the frames that were accepted but never written. Call it only after link-down. */
  takeUnsent(lane: Lane): readonly Frame[] {
    return this.#lanes.get(lane)?.connection.takeUnsent() ?? [];
  }

  #openLane(lane: Lane, end: LaneConnection): void {
    end.connection.open({
      onFrame: (bytes) => {
        if (this.#state === 'up' || this.#state === 'ending') this.#events.onFrame(this, bytes, lane);
      },
      onEnd: () => this.#onEnd(end),
      onClose: (error) => this.#onClose(end, error),
    });
  }

  #onEnd(end: LaneConnection): void {
    end.isEnded = true;
    if (this.#state === 'down') return;
    const isLast = [...this.#lanes.values()].every((each) => each.isEnded);
    if (isLast || this.#state === 'ending') return;
    this.#state = 'ending';
    this.#keepAlive?.end();
    this.#destroyWhenSilent();
  }

  // Destroys a closing link once it has been silent for `lingerMs`. The peer has closed one lane, but the
  // other lanes may still deliver frames that it sent before closing.
  #destroyWhenSilent(): void {
    const activityCount = this.#activityCount;
    const check = (): void => {
      if (this.#state === 'down') return;
      if (this.#activityCount === activityCount) this.destroy();
      else this.#destroyWhenSilent();
    };
    // After the event loop was blocked, timers run before sockets are read, so let the reads go first.
    this.#timer = this.#runtime.after(lingerMs, () => this.#runtime.macrotask(check));
  }

  #onClose(end: LaneConnection, error: Error | undefined): void {
    end.isClosed = true;
    if (!end.isEnded || [...this.#lanes.values()].every((each) => each.isClosed)) this.destroy(error);
  }

  get #activityCount(): number {
    return [...this.#lanes.values()].reduce((sum, { connection }) => sum + connection.activityCount, 0);
  }

  #checkClusterId(): void {
    if (!this.#options.isForeignCluster(this.#clusterId)) return;
    this.destroy(
      new ActorError(
        'ACTOR_PROTOCOL_MISMATCH',
        'The peer belongs to a cluster that was bootstrapped separately. To form one cluster, start ' +
          'the nodes with joinAddresses or bootstrapExpect.',
      ),
    );
  }
}

// Detects whether the peer of a link still responds. Each of the link's connections (one per lane) is pinged
// when it is silent, and the link is lost if any of them stays silent. Much earlier, the link is marked as
// suspect if a ping on the control lane goes unanswered, because no large frame can delay that lane. A
// suspect link is not closed, because the peer may only be busy.
//
// A node with many links waits longer before it pings a lane that it isn't using, so that its pings don't grow
// with the cluster.

import type { Runtime, Timer } from '@actor/core';
import type { Lane } from '@actor/core/plugin';
import type { Connection } from './connection.ts';

export interface KeepAliveOptions {
  readonly runtime: Runtime;
  readonly keepAliveMs: number;
  /** The number of unanswered intervals after which the link is lost. The default is 3. */
  readonly keepAliveMissesMax?: number;
  /** Returns the number of links that this node has. */
  readonly linkCount: () => number;
}

export interface KeepAliveEvents {
  /** Called before each periodic check. */
  onCheck(): void;
  /** Called at each check while the link is suspect. */
  onSuspect(): void;
  onLost(): void;
}

interface LaneActivity {
  readonly connection: Connection;
  /** The connection's `activityCount` at the previous check. */
  activityCount: number;
  /** The connection's `sentFrameCount` at the previous check. */
  sentFrameCount: number;
  /** Whether a frame may have been sent after the last activity. A check can't tell which of the two came first. */
  isUsed: boolean;
  /** The number of checks since the last activity that were skipped, because the lane was unused. */
  skippedChecks: number;
  /** The number of checks since the last activity that were not skipped. */
  silentChecks: number;
  isPinged: boolean;
}

/** The longest interval between two checks, in milliseconds. */
const checkIntervalMaxMs = 1_000;
/** An unused lane may be silent for one `keepAliveMs` per this many links. */
const linksPerInterval = 10;
/** The most intervals for which an unused lane may be silent. Firewalls drop connections that are idle for minutes. */
const unusedIntervalsMax = 20;

export class KeepAlive {
  readonly #events: KeepAliveEvents;
  readonly #runtime: Runtime;
  readonly #linkCount: () => number;
  readonly #checkIntervalMs: number;
  readonly #checksPerPing: number;
  readonly #silentChecksMax: number;
  readonly #lanes: readonly LaneActivity[];
  readonly #controlLane: LaneActivity | undefined;
  #lastSentFrameCount = 0;
  #isSuspect = false;
  #timer: Timer | undefined;

  constructor(
    connections: ReadonlyMap<Lane, Connection>,
    options: KeepAliveOptions,
    events: KeepAliveEvents,
  ) {
    const { runtime, keepAliveMs, keepAliveMissesMax = 3 } = options;
    this.#events = events;
    this.#runtime = runtime;
    this.#linkCount = options.linkCount;
    this.#checksPerPing = Math.ceil(keepAliveMs / checkIntervalMaxMs);
    this.#checkIntervalMs = keepAliveMs / this.#checksPerPing;
    this.#silentChecksMax = this.#checksPerPing * (keepAliveMissesMax + 1);
    const watched = new Map(
      [...connections].map(([lane, connection]) => [
        lane,
        {
          connection,
          activityCount: -1,
          sentFrameCount: 0,
          isUsed: false,
          skippedChecks: 0,
          silentChecks: 0,
          isPinged: false,
        },
      ]),
    );
    this.#lanes = [...watched.values()];
    this.#controlLane = watched.get('control');
    this.#scheduleCheck();
  }

  /** Whether a ping on the control lane is still unanswered after a full check interval. */
  get isSuspect(): boolean {
    const control = this.#controlLane;
    return (
      this.#isSuspect && control !== undefined && control.activityCount === control.connection.activityCount
    );
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #scheduleCheck(): void {
    this.#timer = this.#runtime.after(this.#checkIntervalMs, () => {
      this.#scheduleCheck();
      this.#checkLanes();
    });
  }

  #checkLanes(): void {
    this.#events.onCheck();
    const sent = this.#lanes.reduce((sum, { connection }) => sum + connection.sentFrameCount, 0);
    const isUsed = sent !== this.#lastSentFrameCount;
    this.#lastSentFrameCount = sent;
    this.#isSuspect =
      this.#controlLane?.isPinged === true &&
      this.#controlLane.activityCount === this.#controlLane.connection.activityCount;
    for (const lane of this.#lanes) {
      // A link in use is pinged at every check, because a caller is probably waiting for a reply. An idle
      // link is pinged less often.
      this.#checkLane(lane, isUsed && lane === this.#controlLane);
    }
    // Report the link as lost if one of its connections has been silent for too long. Otherwise, report it as
    // suspect if a ping is unanswered. Skip that report if `#timer` is undefined, which means that the link
    // was closed during this check.
    if (this.#lanes.some(({ silentChecks }) => silentChecks >= this.#silentChecksMax)) this.#events.onLost();
    else if (this.#isSuspect && this.#timer !== undefined) this.#events.onSuspect();
  }

  #checkLane(lane: LaneActivity, isUrgent: boolean): void {
    const { activityCount, sentFrameCount } = lane.connection;
    const hasSent = sentFrameCount !== lane.sentFrameCount;
    lane.sentFrameCount = sentFrameCount;
    if (activityCount !== lane.activityCount) {
      lane.activityCount = activityCount;
      lane.isUsed = hasSent;
      lane.skippedChecks = 0;
      lane.silentChecks = 0;
      lane.isPinged = false;
      return;
    }
    lane.isUsed ||= hasSent;
    const isUnused = !isUrgent && !lane.isPinged && !lane.isUsed;
    const intervals = Math.min(this.#linkCount() / linksPerInterval, unusedIntervalsMax);
    if (isUnused && lane.skippedChecks < (intervals - 1) * this.#checksPerPing) {
      lane.skippedChecks += 1;
      return;
    }
    lane.silentChecks += 1;
    if (!isUrgent && lane.silentChecks % this.#checksPerPing !== 0) return;
    lane.connection.ping();
    lane.isPinged = true;
  }
}

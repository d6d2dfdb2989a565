// Rates a `least-load` router's actors by the load and zone of their nodes. The ratings are refreshed once a
// second, and only while the router is sending.

import type { ActorRef, NodeId, Rating } from '@actor/core';
import { mean } from '../load/load-report.ts';
import type { PeerLoads } from '../load/peer-loads.ts';

/** The load and zone of one actor's node. */
interface NodeLoadInfo {
  /** The node's load from 0 to 1, or undefined if the node hasn't reported it. */
  readonly load: number | undefined;
  readonly isFar: boolean;
}

/** Loads below this value count as equal, because the differences are noise and no messages queue up. */
const idleLoad = 0.1;
/** The minimum spare capacity assumed for a node, so that even a fully loaded one gets some messages. */
const spareCapacityMin = 0.05;
/**
 * The two load levels that control when a router sends messages to other zones. While the average load in its
 * own zone is below the first, other zones get no messages. Their share then grows with the load, and reaches
 * a full share at the second level.
 */
const [zoneSpilloverStartLoad, zoneSpilloverFullLoad] = [0.6, 0.9];
/**
 * How many more open asks an actor in the local zone may have before an actor in another zone is preferred.
 */
const otherZoneAskPenalty = 2;

/**
 * Returns a rating for each actor, or undefined if all are equal. A node with an unknown load counts as
 * average.
 */
function computeRatings(nodeInfos: readonly NodeLoadInfo[]): readonly Rating[] | undefined {
  const averageLoad = mean(nodeInfos.flatMap(({ load }) => load ?? []));
  const near = nodeInfos.filter(({ isFar }) => !isFar).map(({ load = averageLoad }) => load);
  const spill = Math.min(
    1,
    Math.max(0, (mean(near) - zoneSpilloverStartLoad) / (zoneSpilloverFullLoad - zoneSpilloverStartLoad)),
  );
  const ratings = nodeInfos.map(({ load = averageLoad, isFar }) => {
    const room = Math.max(spareCapacityMin, 1 - Math.max(idleLoad, load));
    const zoneWeight = isFar && near.length > 0 ? spill : 1;
    return { room, share: room * zoneWeight, handicap: otherZoneAskPenalty * (1 - zoneWeight) };
  });
  const best = ratings.reduce((most, { share }) => Math.max(most, share), 0);
  if (ratings.every(({ share, handicap }) => share === best && handicap === 0)) return undefined;
  return ratings.map((rating) => ({ ...rating, share: rating.share / best }));
}

export interface RatingsOptions {
  /** Returns the peers' loads, or undefined between incarnations of the node. */
  readonly peers: () => PeerLoads | undefined;
  readonly nodeOf: (actor: ActorRef) => NodeId;
  readonly preferZone: boolean;
}

export class Ratings {
  readonly #options: RatingsOptions;
  #actors: readonly ActorRef[] = [];
  #ratings: readonly Rating[] | undefined;
  /** The value of `PeerLoads.sampleCount` when the cached ratings were computed. */
  #sampleCountAtLastRating: number | undefined;

  constructor(options: RatingsOptions) {
    this.#options = options;
  }

  /** Returns the actors' ratings. It is called for every message, so the result is cached. */
  ratingsOf(actors: readonly ActorRef[]): readonly Rating[] | undefined {
    const { peers: getPeers, nodeOf, preferZone } = this.#options;
    const peers = getPeers();
    if (peers === undefined) return undefined;
    if (actors === this.#actors && peers.sampleCount === this.#sampleCountAtLastRating) return this.#ratings;
    this.#actors = actors;
    this.#sampleCountAtLastRating = peers.sampleCount;
    const nodes = actors.map(nodeOf);
    const distinct = new Set(nodes);
    peers.requestLoads(distinct);
    const far = preferZone ? peers.membersInOtherZones() : undefined;
    const nodeInfos = new Map(
      Array.from(distinct, (node) => [node, { load: peers.loadOf(node), isFar: far?.has(node) === true }]),
    );
    this.#ratings =
      distinct.size < 2 ? undefined : computeRatings(nodes.flatMap((node) => nodeInfos.get(node) ?? []));
    return this.#ratings;
  }
}

// What a `least-load` router knows of the nodes of its actors: which are busy, and which are in another zone. It looks again once a second, and
// only while it sends.

import type { ActorRef, NodeId, Rating } from '@actor/core';
import { mean } from '../load/load-report.ts';
import type { PeerLoads } from '../load/peer-loads.ts';

/** The node of one actor. */
interface Site {
  /** Undefined when it is not known. */
  readonly load: number | undefined;
  readonly isFar: boolean;
}

/** Loads below this are all alike: that is noise, and nothing waits there. */
const idleLoad = 0.1;
/** Even a node that never rests gets some messages. */
const roomMin = 0.05;
/** Between these loads of its own zone, a router sends more and more to the other zones. */
const [spillFrom, spillFull] = [0.6, 0.9];
/** So many more asks may be open at a near actor than at a far one. */
const farHandicap = 2;

/** Undefined when all are alike. A node that doesn't tell its load is taken for an average one. */
function rate(sites: readonly Site[]): readonly Rating[] | undefined {
  const usual = mean(sites.flatMap(({ load }) => load ?? []));
  const near = sites.filter(({ isFar }) => !isFar).map(({ load = usual }) => load);
  const spill = Math.min(1, Math.max(0, (mean(near) - spillFrom) / (spillFull - spillFrom)));
  const ratings = sites.map(({ load = usual, isFar }) => {
    const room = Math.max(roomMin, 1 - Math.max(idleLoad, load));
    const welcome = isFar && near.length > 0 ? spill : 1;
    return { room, share: room * welcome, handicap: farHandicap * (1 - welcome) };
  });
  const best = ratings.reduce((most, { share }) => Math.max(most, share), 0);
  if (ratings.every(({ share, handicap }) => share === best && handicap === 0)) return undefined;
  return ratings.map((rating) => ({ ...rating, share: rating.share / best }));
}

export interface RatingsOptions {
  /** Undefined between the lives of the node. */
  readonly peers: () => PeerLoads | undefined;
  readonly nodeOf: (actor: ActorRef) => NodeId;
  readonly preferZone: boolean;
}

export class Ratings {
  readonly #options: RatingsOptions;
  #actors: readonly ActorRef[] = [];
  #ratings: readonly Rating[] | undefined;
  /** The look of the node after which they were made. */
  #look: number | undefined;

  constructor(options: RatingsOptions) {
    this.#options = options;
  }

  /** Called for each message. */
  of(actors: readonly ActorRef[]): readonly Rating[] | undefined {
    const { peers: present, nodeOf, preferZone } = this.#options;
    const peers = present();
    if (peers === undefined) return undefined;
    if (actors === this.#actors && peers.looks === this.#look) return this.#ratings;
    this.#actors = actors;
    this.#look = peers.looks;
    const nodes = actors.map(nodeOf);
    const distinct = new Set(nodes);
    peers.ask(distinct);
    const far = preferZone ? peers.far() : undefined;
    const sites = new Map(
      Array.from(distinct, (node) => [node, { load: peers.loadOf(node), isFar: far?.has(node) === true }]),
    );
    this.#ratings = distinct.size < 2 ? undefined : rate(nodes.flatMap((node) => sites.get(node) ?? []));
    return this.#ratings;
  }
}

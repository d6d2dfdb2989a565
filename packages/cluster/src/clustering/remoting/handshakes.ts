// Records what the peers have announced in their session handshakes: the version of their release, and their states.
// It also holds the states that this node announces. Each incarnation has one, which `Remoting` fills.
//
// A node whose release is too old is refused. It remains a member, so that it can be named, but exchanges nothing else.

import type { ActorError, NodeId } from '@actor/core';
import { setNewest } from '../../primitives/bounded-map.ts';
import { previousReleaseVersion, releaseVersion } from './versions.ts';
import type { Handshake } from './handshake.ts';
import { outdatedNodesError } from './previous-release.ts';

type Announcement = Pick<Handshake, 'version' | 'states'>;
type HandshakeListener = (nodeId: NodeId, states: readonly string[]) => void;

const earlierReleasesMax = 1_024;

export class Handshakes {
  readonly #clusterVersion: () => number;
  readonly #ownStates = new Set<string>();
  readonly #versionByPeer = new Map<NodeId, number>();
  /** The last version of each node of an earlier release. It outlasts the session, so that a restart ends no refusal. */
  readonly #earlierReleases = new Map<NodeId, number>();
  readonly #listeners: HandshakeListener[] = [];
  readonly #refusalListeners: ((nodeId: NodeId) => void)[] = [];

  /** @param clusterVersion - returns the committed version of the cluster */
  constructor(clusterVersion: () => number = () => previousReleaseVersion) {
    this.#clusterVersion = clusterVersion;
  }

  /** The states that this node announces. */
  get ownStates(): readonly string[] {
    return [...this.#ownStates];
  }

  /** Adds a state, such as `paused`, to the handshakes of the sessions that open from now on. */
  announce(state: string): void {
    this.#ownStates.add(state);
  }

  /**
   * Returns the version in which to write to the node: the lower of both ends' versions. Before the node's handshake, it
   * is the lowest version that a member may have. The two ends may therefore disagree for a moment, so a receiver must
   * tell the form of a frame from the frame itself.
   */
  linkVersion(nodeId: NodeId): number {
    const peerVersion = this.#versionByPeer.get(nodeId) ?? this.versionMin;
    return Math.min(releaseVersion, peerVersion);
  }

  /** The lowest version that a member may have. */
  get versionMin(): number {
    return Math.max(previousReleaseVersion, this.#clusterVersion());
  }

  /** Returns the version of the node's current incarnation, or undefined before its handshake. */
  versionOf(nodeId: NodeId): number | undefined {
    return this.#versionByPeer.get(nodeId);
  }

  /** Returns true if the node's last handshake had a version below {@link Handshakes.versionMin}. */
  isRefused(nodeId: NodeId): boolean {
    const version = this.#earlierReleases.get(nodeId);
    return version !== undefined && version < this.versionMin;
  }

  /** Returns the error for messages to the node, if it is refused. */
  refusalOf(nodeId: NodeId): ActorError | undefined {
    return this.isRefused(nodeId) ? outdatedNodesError([nodeId], this.versionMin) : undefined;
  }

  /** Returns true if the node's current incarnation has sent its handshake. */
  isIntroduced(nodeId: NodeId): boolean {
    return this.#versionByPeer.has(nodeId);
  }

  /** Calls the listener after each handshake of a peer that is not refused. */
  onIntroduced(listener: HandshakeListener): void {
    this.#listeners.push(listener);
  }

  /** Calls the listener when a handshake starts or ends the refusal of a node. */
  onRefusalChanged(listener: (nodeId: NodeId) => void): void {
    this.#refusalListeners.push(listener);
  }

  introduced(nodeId: NodeId, { version, states }: Announcement): void {
    const wasRefused = this.isRefused(nodeId);
    this.#versionByPeer.set(nodeId, version);
    if (version < releaseVersion) setNewest(this.#earlierReleases, nodeId, version, earlierReleasesMax);
    else this.#earlierReleases.delete(nodeId);
    const isRefused = this.isRefused(nodeId);
    if (isRefused !== wasRefused) for (const listener of this.#refusalListeners) listener(nodeId);
    if (!isRefused) for (const listener of this.#listeners) listener(nodeId, states);
  }

  gone(nodeId: NodeId): void {
    this.#versionByPeer.delete(nodeId);
  }
}

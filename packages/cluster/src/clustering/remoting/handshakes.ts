// Records what the peers have announced in their session handshakes: the version of their release, and their states.
// It also holds the states that this node announces. Each incarnation has one, which `Remoting` fills.

import type { NodeId } from '@actor/core';
import { previousReleaseVersion, releaseVersion } from '../versions.ts';
import type { Handshake } from './handshake.ts';

type Announcement = Pick<Handshake, 'version' | 'states'>;
type HandshakeListener = (nodeId: NodeId, states: readonly string[]) => void;

export class Handshakes {
  readonly #clusterVersion: () => number;
  readonly #ownStates = new Set<string>();
  readonly #versionByPeer = new Map<NodeId, number>();
  readonly #listeners: HandshakeListener[] = [];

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
    const peerVersion =
      this.#versionByPeer.get(nodeId) ?? Math.max(previousReleaseVersion, this.#clusterVersion());
    return Math.min(releaseVersion, peerVersion);
  }

  /** Returns true if the node's current incarnation has sent its handshake. */
  isIntroduced(nodeId: NodeId): boolean {
    return this.#versionByPeer.has(nodeId);
  }

  /** Calls the listener after each handshake of a peer. */
  onIntroduced(listener: HandshakeListener): void {
    this.#listeners.push(listener);
  }

  introduced(nodeId: NodeId, { version, states }: Announcement): void {
    this.#versionByPeer.set(nodeId, version);
    for (const listener of this.#listeners) listener(nodeId, states);
  }

  gone(nodeId: NodeId): void {
    this.#versionByPeer.delete(nodeId);
  }
}

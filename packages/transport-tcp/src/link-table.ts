// The links of one transport, at most one per node, indexed by node id and by every address that leads to the
// node.

import { formatAddress, type NodeAddress, type NodeId } from '@actor/core';
import type { Hello } from './hello.ts';
import { Link, type LinkEvents, type LinkOptions } from './link.ts';

export class LinkTable {
  #options: LinkOptions;
  readonly #events: LinkEvents;
  readonly #linkByNode = new Map<NodeId, Link>();
  readonly #linkByAddress = new Map<string, Link>();
  /** Links that are being replaced, by node id. Each stays up until its replacement is up. */
  readonly #supersededLinks = new Map<NodeId, Link>();

  constructor(options: LinkOptions, events: LinkEvents) {
    this.#options = options;
    this.#events = events;
  }

  /** Applies new options to existing and future links. */
  applyOptions(options: Omit<LinkOptions, 'runtime' | 'isForeignCluster' | 'linkCount'>): void {
    this.#options = { ...this.#options, ...options };
    for (const link of this.all()) link.applyOptions(this.#options);
  }

  get size(): number {
    return this.#linkByNode.size;
  }

  /** Returns all links, in any state. */
  all(): Link[] {
    return [...this.#linkByNode.values(), ...this.#supersededLinks.values()];
  }

  upLinks(): Link[] {
    return this.all().filter((link) => link.state === 'up');
  }

  forNode(nodeId: NodeId): Link | undefined {
    return this.#linkByNode.get(nodeId);
  }

  /** Returns the link for the address, if it is up. */
  forAddress(key: string): Link | undefined {
    const link = this.#linkByAddress.get(key);
    return link?.state === 'up' ? link : undefined;
  }

  /**
   * Creates a link that replaces any existing link to the node. An old link to another incarnation is closed
   * immediately. An old link to the same incarnation stays up until just before the new link comes up,
   * because cluster membership would treat a gap as a lost connection.
   */
  create(peer: Hello, linkId: string, isDialedHere: boolean): Link {
    const link = new Link({ ...peer, linkId }, isDialedHere, this.#options, {
      onUp: (opened) => {
        this.#supersededLinks.get(opened.peer.nodeId)?.destroy();
        this.addAddress(opened, opened.peer.address);
        this.#events.onUp(opened);
      },
      onFrame: (from, frame, lane) => this.#events.onFrame(from, frame, lane),
      onSuspect: (suspect) => this.#events.onSuspect(suspect),
      onDown: (down, error) => this.#onDown(down, error),
    });
    const { nodeId, incarnation } = link.peer;
    const old = this.#linkByNode.get(nodeId);
    this.#linkByNode.set(nodeId, link);
    if (old?.state === 'up' && old.peer.incarnation === incarnation) {
      this.#supersededLinks.set(nodeId, old);
      return link;
    }
    old?.destroy();
    if (this.#supersededLinks.get(nodeId)?.peer.incarnation !== incarnation)
      this.#supersededLinks.get(nodeId)?.destroy();
    return link;
  }

  /** Routes frames for the address over the link. */
  addAddress(link: Link, address: NodeAddress): void {
    this.#linkByAddress.set(formatAddress(address), link);
  }

  #onDown(link: Link, error: Error | undefined): void {
    const { nodeId } = link.peer;
    const superseded = this.#supersededLinks.get(nodeId);
    if (superseded === link) this.#supersededLinks.delete(nodeId);
    if (this.#linkByNode.get(nodeId) === link) {
      this.#linkByNode.delete(nodeId);
      // The replacement failed to come up, so the previous link stays in use.
      if (superseded !== undefined) this.#linkByNode.set(nodeId, superseded);
      this.#supersededLinks.delete(nodeId);
    }
    for (const [key, used] of this.#linkByAddress) if (used === link) this.#linkByAddress.delete(key);
    this.#events.onDown(link, error);
  }
}

// What the nodes of a cluster understand beyond its first release. Nodes of several releases run side by side during a
// deploy, so a newer form of a message goes only to a node that has said that it knows the form.

import { ActorError } from '../errors.ts';
import type { NodeId } from '../runtime/node.ts';

export interface Features {
  /**
   * This node understands that. To be said while a plugin is made: the others hear it when they meet this node.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID for a name that is not 1 to 64 printable ASCII characters, or the 65th name.
   */
  offer(name: string): void;
  /** Whether the present life of the node has said that it understands that. False as long as it has said nothing. */
  isKnownBy(nodeId: NodeId, name: string): boolean;
}

export const featureNameMaxBytes = 64;
export const featuresMax = 64;
const nameable = /^[\x21-\x7e]{1,64}$/;

/** Those of one life of a node; whoever hears what the others say tells it here. */
export class PeerFeatures implements Features {
  readonly #offered = new Set<string>();
  readonly #known = new Map<NodeId, ReadonlySet<string>>();
  readonly #listeners: ((nodeId: NodeId, names: readonly string[]) => void)[] = [];

  get offered(): readonly string[] {
    return [...this.#offered];
  }

  offer(name: string): void {
    if (!nameable.test(name) || (this.#offered.size >= featuresMax && !this.#offered.has(name))) {
      const why = `A feature is named by 1 to ${featureNameMaxBytes} printable characters, and a node has at most ${featuresMax}.`;
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'feature', value: name } });
    }
    this.#offered.add(name);
  }

  isKnownBy(nodeId: NodeId, name: string): boolean {
    return this.#known.get(nodeId)?.has(name) === true;
  }

  /** The present life of the node has said what it understands, be it nothing. */
  isIntroduced(nodeId: NodeId): boolean {
    return this.#known.has(nodeId);
  }

  introduced(nodeId: NodeId, names: readonly string[]): void {
    this.#known.set(nodeId, new Set(names));
    for (const listener of this.#listeners) listener(nodeId, names);
  }

  /** Calls the listener whenever a peer has said which features it has. */
  onIntroduced(listener: (nodeId: NodeId, names: readonly string[]) => void): void {
    this.#listeners.push(listener);
  }

  gone(nodeId: NodeId): void {
    this.#known.delete(nodeId);
  }
}

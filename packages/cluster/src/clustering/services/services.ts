// Bundles the receptionist, routers and topics of a node. Like the actors, they outlive the node's
// incarnations.

import type { ActorRef, ActorSystem, CapacityUsage, Logger, NodeId, Protocol, Runtime } from '@actor/core';
import type { PeerLoads } from '../load/peer-loads.ts';
import { Directory } from './directory.ts';
import { DirectorySync, type DirectorySyncOptions } from './directory-sync.ts';
import { Receptionist } from './receptionist.ts';
import { Registrations } from './registrations.ts';
import { type RouterOptions, createRouter } from './router.ts';
import { Topics, type TopicsOptions } from './topics.ts';

export interface ServicesOptions {
  readonly system: ActorSystem;
  readonly nodeId: NodeId;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly loopback: TopicsOptions['loopback'];
}

export class Services {
  readonly receptionist: Receptionist;
  readonly topics: Topics;
  /** The peers' loads, as seen by the node's current incarnation. */
  peers: PeerLoads | undefined = undefined;
  readonly #system: ActorSystem;
  readonly #nodeId: NodeId;
  readonly #directory: Directory;
  readonly #registrations: Registrations;
  #sync: DirectorySync | undefined;

  constructor({ system, nodeId, runtime, logger, loopback }: ServicesOptions) {
    this.#system = system;
    this.#nodeId = nodeId;
    this.#directory = new Directory(system);
    this.#registrations = new Registrations({ system, nodeId, directory: this.#directory });
    const [directory, registrations] = [this.#directory, this.#registrations];
    this.receptionist = new Receptionist(directory, registrations, runtime);
    this.topics = new Topics({
      system,
      runtime,
      logger,
      loopback,
      directory,
      registrations,
      sync: () => this.#sync,
    });
  }

  router<P extends Protocol>(protocol: P, options: RouterOptions): ActorRef<P> {
    return createRouter(protocol, options, {
      system: this.#system,
      directory: this.#directory,
      peers: () => this.peers,
    });
  }

  /** Creates the directory synchronization for a new incarnation of the node. */
  createDirectorySync(
    options: Omit<DirectorySyncOptions, 'nodeId' | 'directory' | 'registrations' | 'topics'>,
  ): DirectorySync {
    const [nodeId, directory, registrations] = [this.#nodeId, this.#directory, this.#registrations];
    this.#sync = new DirectorySync({ ...options, nodeId, directory, registrations, topics: this.topics });
    return this.#sync;
  }

  capacity(): readonly CapacityUsage[] {
    return this.#registrations.capacity();
  }

  /** Closes all watches and subscriptions after the node has stopped. */
  close(): void {
    this.receptionist.close();
    this.topics.close();
  }
}

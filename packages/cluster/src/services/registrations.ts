// What is registered at this node. It outlives the node's lives as the actors do, and each of these ends with its actor.

import {
  ActorError,
  type ActorRef,
  type ActorSystem,
  type CapacityUsage,
  type NodeId,
  type Unsubscribe,
} from '@actor/core';
import { textMaxBytes } from '../remoting/wire.ts';
import type { Directory } from './directory.ts';
import { keyOf, type Offer } from './offer.ts';

interface Registration {
  /** Never used twice; the others know it by this. */
  readonly number: number;
  readonly offer: Offer;
  readonly unwatch: Unsubscribe;
}

/** Told of each change: an offer that has come, or undefined for one that has gone. */
type Listener = (number: number, offer: Offer | undefined) => void;

export interface RegistrationsOptions {
  readonly system: Pick<ActorSystem, 'origin' | 'watch'>;
  readonly nodeId: NodeId;
  readonly directory: Directory;
  /** @defaultValue {@link registrationsMax} */
  readonly max?: number;
}

/** So many actors one node can have registered, and the others take no more from it. */
export const registrationsMax = 100_000;

export class Registrations {
  readonly #options: RegistrationsOptions;
  readonly #registered = new Map<string, Registration>();
  readonly #listeners = new Set<Listener>();
  #last = 0;

  constructor(options: RegistrationsOptions) {
    this.#options = options;
  }

  [Symbol.iterator](): Iterator<Registration> {
    return this.#registered.values();
  }

  capacity(): readonly CapacityUsage[] {
    const { max = registrationsMax } = this.#options;
    return [{ limit: 'services.registrations', used: this.#registered.size, max }];
  }

  /**
   * Doing it again changes nothing.
   * @returns the number of the registration, or undefined if the actor has stopped
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID
   */
  add(service: string, ref: ActorRef): number | undefined {
    const { system, directory, nodeId, max = registrationsMax } = this.#options;
    const key = this.#keyOf(service, ref);
    const { path, uid } = ref;
    const name = nameOf(key, ref);
    const known = this.#registered.get(name);
    if (known !== undefined) return known.number;
    if (this.#registered.size >= max) throw invalid('ref', `this node has ${max} actors registered already`);
    if (!this.#isAlive(ref)) return undefined;
    const unwatch = system.watch(ref, () => this.#remove(name));
    const number = (this.#last += 1);
    const offer = { key, nodeId, path, uid, address: path };
    this.#registered.set(name, { number, offer, unwatch });
    directory.change({ come: [offer] });
    this.#tell(number, offer);
    return number;
  }

  remove(service: string, ref: ActorRef): void {
    // The path alone could also be that of an actor on another node, or of one that has stopped and been replaced.
    if (this.#isLocal(ref) && this.#isAlive(ref))
      this.#remove(nameOf(keyOf(service, ref.protocolName ?? ''), ref));
  }

  onChange(listener: Listener): Unsubscribe {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #remove(name: string): void {
    const registration = this.#registered.get(name);
    if (registration === undefined) return;
    this.#registered.delete(name);
    registration.unwatch();
    this.#options.directory.change({ gone: [registration.offer] });
    this.#tell(registration.number, undefined);
  }

  #isLocal({ address }: ActorRef): boolean {
    return address.startsWith(`${this.#options.system.origin}/`);
  }

  #isAlive(ref: ActorRef): boolean {
    let isAlive = true;
    this.#options.system.watch(ref, () => (isAlive = false))();
    return isAlive;
  }

  #tell(number: number, offer: Offer | undefined): void {
    for (const listener of [...this.#listeners]) listener(number, offer);
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID for what others could not find by it. */
  #keyOf(service: string, ref: ActorRef): string {
    const { address, path, protocolName } = ref;
    if (!this.#isLocal(ref))
      throw invalid('ref', `${address} is not an actor of this node, and each node registers its own`);
    if (protocolName === undefined)
      throw invalid('ref', `nobody knows what ${address} speaks; write ref.as(TheProtocol)`);
    const key = keyOf(service, protocolName);
    if (Buffer.byteLength(path) > textMaxBytes || Buffer.byteLength(key) > textMaxBytes)
      throw invalid('ref', `its path, or the name of its contract, is too long for other nodes`);
    return key;
  }
}

/** Has no uid, which a ref made from an address lacks. Only one actor at a time has a path, and its registrations end with it. */
function nameOf(key: string, { path }: ActorRef): string {
  return JSON.stringify([path, key]);
}

function invalid(path: string, why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${why}.`, { details: { path } });
}

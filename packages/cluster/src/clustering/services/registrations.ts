// The receptionist registrations of this node's actors. Like the actors, they outlive the node's
// incarnations. A registration is removed when its actor stops.

import {
  ActorError,
  type ActorRef,
  type ActorSystem,
  type CapacityUsage,
  type NodeId,
  type Unsubscribe,
} from '@actor/core';
import { stringMaxBytes } from '../../codec/wire.ts';
import type { Directory } from './directory.ts';
import { toServiceKey, type RegisteredActor } from './offer.ts';

interface Registration {
  /** The registration's id, by which other members refer to it. Ids are never reused. */
  readonly number: number;
  readonly offer: RegisteredActor;
  readonly unwatch: Unsubscribe;
}

/**
 * A callback for each change of a registration. It receives the registered actor, or undefined if the
 * registration was removed.
 */
type RegistrationListener = (number: number, offer: RegisteredActor | undefined) => void;

export interface RegistrationsOptions {
  readonly system: Pick<ActorSystem, 'origin' | 'watch'>;
  readonly nodeId: NodeId;
  readonly directory: Directory;
  /** The maximum number of registrations. @defaultValue {@link registrationsMax} */
  readonly max?: number;
}

/** The maximum number of registrations of one node. Other members ignore any beyond it. */
export const registrationsMax = 100_000;

export class Registrations {
  readonly #options: RegistrationsOptions;
  readonly #registrationsByKey = new Map<string, Registration>();
  readonly #listeners = new Set<RegistrationListener>();
  #lastId = 0;

  constructor(options: RegistrationsOptions) {
    this.#options = options;
  }

  [Symbol.iterator](): Iterator<Registration> {
    return this.#registrationsByKey.values();
  }

  capacity(): readonly CapacityUsage[] {
    const { max = registrationsMax } = this.#options;
    return [{ limit: 'services.registrations', used: this.#registrationsByKey.size, max }];
  }

  /**
   * Registers a local actor. Registering it again has no effect.
   * @returns The id of the registration, or undefined if the actor has stopped.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the ref is invalid or the limit has been reached.
   */
  add(service: string, ref: ActorRef): number | undefined {
    const { system, directory, nodeId, max = registrationsMax } = this.#options;
    const key = this.#validatedKey(service, ref);
    const { path, uid } = ref;
    const name = registrationKey(key, ref);
    const known = this.#registrationsByKey.get(name);
    if (known !== undefined) return known.number;
    if (this.#registrationsByKey.size >= max)
      throw invalidArgument('ref', `this node already has ${max} registered actors, which is the limit`);
    if (!this.#isAlive(ref)) return undefined;
    const unwatch = system.watch(ref, () => this.#remove(name));
    const number = (this.#lastId += 1);
    const offer = { key, nodeId, path, uid, address: path };
    this.#registrationsByKey.set(name, { number, offer, unwatch });
    directory.applyChange({ added: [offer] });
    this.#notifyListeners(number, offer);
    return number;
  }

  remove(service: string, ref: ActorRef): void {
    // Matching by path alone could remove the wrong actor, if the ref is remote or its actor has stopped and
    // been replaced.
    if (this.#isLocal(ref) && this.#isAlive(ref))
      this.#remove(registrationKey(toServiceKey(service, ref.protocolName ?? ''), ref));
  }

  onChange(listener: RegistrationListener): Unsubscribe {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #remove(name: string): void {
    const registration = this.#registrationsByKey.get(name);
    if (registration === undefined) return;
    this.#registrationsByKey.delete(name);
    registration.unwatch();
    this.#options.directory.applyChange({ removed: [registration.offer] });
    this.#notifyListeners(registration.number, undefined);
  }

  #isLocal({ address }: ActorRef): boolean {
    return address.startsWith(`${this.#options.system.origin}/`);
  }

  #isAlive(ref: ActorRef): boolean {
    let isAlive = true;
    this.#options.system.watch(ref, () => (isAlive = false))();
    return isAlive;
  }

  #notifyListeners(number: number, offer: RegisteredActor | undefined): void {
    for (const listener of [...this.#listeners]) listener(number, offer);
  }

  /**
   * Validates the ref and returns its lookup key. @throws {@link ActorError} ACTOR_CONFIG_INVALID if other
   * nodes couldn't use the ref.
   */
  #validatedKey(service: string, ref: ActorRef): string {
    const { address, path, protocolName } = ref;
    if (!this.#isLocal(ref))
      throw invalidArgument('ref', `${address} is not an actor of this node; register it on its own node`);
    if (protocolName === undefined)
      throw invalidArgument('ref', `the ref to ${address} has no protocol; pass ref.as(TheProtocol)`);
    const key = toServiceKey(service, protocolName);
    if (Buffer.byteLength(path) > stringMaxBytes || Buffer.byteLength(key) > stringMaxBytes)
      throw invalidArgument('ref', "the actor's path or protocol name is too long to send to other nodes");
    return key;
  }
}

/**
 * Returns the map key of a registration, made of the actor's path and the service key. The actor's uid is
 * left out, because a ref that was created from an address has none. The key is still unique, since only one
 * actor lives at a path at a time.
 */
function registrationKey(key: string, { path }: ActorRef): string {
  return JSON.stringify([path, key]);
}

function invalidArgument(path: string, reason: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${reason}.`, { details: { path } });
}

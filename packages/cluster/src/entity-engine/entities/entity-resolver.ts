// Resolves entity addresses, which refs use, and entity paths, which other nodes send to.

import type { NodeId, Protocol, SendResult } from '@actor/core';
import type { Envelope, Recipient, Resolver, Watcher } from '@actor/core/internal';
import { entityAddress, isEntityId, readEntityAddress, readEntityPath } from '../context/entity-address.ts';
import type { Destination, EntityRouter } from './entity-router.ts';

const cachedPathsMax = 10_000;

export class EntityResolver implements Resolver {
  readonly #router: EntityRouter;
  /** A cache of recipients, because other nodes send to the same paths repeatedly. */
  readonly #recipientsByPath = new Map<string, Recipient>();

  constructor(router: EntityRouter) {
    this.#router = router;
  }

  atAddress(address: string): Recipient | undefined {
    const name = readEntityAddress(address);
    return name !== undefined && isEntityId(name.id)
      ? new EntityRecipient(this.#router, address, { type: name.type, id: name.id, isLocalRef: true })
      : undefined;
  }

  atPath(path: string): Recipient | undefined {
    const known = this.#recipientsByPath.get(path);
    if (known !== undefined) return known;
    const name = readEntityPath(path);
    if (name === undefined || !isEntityId(name.id)) return undefined;
    const recipient = new EntityRecipient(this.#router, entityAddress(name), name, name.epoch);
    if (this.#recipientsByPath.size >= cachedPathsMax) this.#recipientsByPath.clear();
    this.#recipientsByPath.set(path, recipient);
    return recipient;
  }
}

/** The `Recipient` for an entity, used by local refs and for messages that other nodes forward. */
class EntityRecipient implements Recipient {
  readonly address: string;
  /** Always undefined, because the recipient is not tied to one activation. */
  readonly uid: undefined = undefined;
  readonly #name: Destination;
  readonly #router: EntityRouter;
  readonly #epoch: number | undefined;
  #unwatchByWatcher: Map<Watcher, () => void> | undefined;

  /**
   * Creates the recipient for one entity.
   * @param epoch - the shard's ownership epoch, as the sending node knew it
   */
  constructor(router: EntityRouter, address: string, name: Destination, epoch?: number) {
    this.address = address;
    this.#name = name;
    this.#router = router;
    this.#epoch = epoch;
  }

  /**
   * The protocol of the entity type, used to look up the method names of incoming messages. Undefined if this
   * node doesn't host the type.
   */
  get protocol(): Protocol | undefined {
    return this.#router.protocolOf(this.#name.type);
  }

  send(envelope: Envelope): SendResult {
    return this.#router.send(this.#name, envelope, this.#epoch);
  }

  locate(): NodeId | undefined {
    return this.#router.locate(this.#name);
  }

  /**
   * Watches the entity's current activation. The watcher is also notified when the entity moves or is
   * passivated.
   */
  watch(watcher: Watcher): void {
    if (this.#unwatchByWatcher?.has(watcher) === true) return;
    const actor = this.#router.findActor(this.#name);
    if (actor === undefined) {
      watcher.terminated(this);
      return;
    }
    const proxy: Watcher = {
      terminated: () => {
        if (this.#unwatchByWatcher?.delete(watcher) === true) watcher.terminated(this);
      },
    };
    this.#unwatchByWatcher ??= new Map();
    this.#unwatchByWatcher.set(watcher, () => actor.unwatch(proxy));
    actor.watch(proxy);
  }

  unwatch(watcher: Watcher): void {
    this.#unwatchByWatcher?.get(watcher)?.();
    this.#unwatchByWatcher?.delete(watcher);
  }
}

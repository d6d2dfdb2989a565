// The `Recipient` for an entity, used by local refs and for messages that other nodes forward.

import type { NodeId, Protocol, SendResult } from '@actor/core';
import type { Envelope, Recipient, Watcher } from '@actor/core/internal';
import type { Destination, EntityRouter } from './entity-router.ts';

export class EntityRecipient implements Recipient {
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

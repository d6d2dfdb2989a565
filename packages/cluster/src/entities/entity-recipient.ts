// An entity as a recipient: for refs on this node, and for messages that other nodes pass on.

import type { NodeId, Protocol, SendResult } from '@actor/core';
import type { Envelope, Recipient, Watcher } from '@actor/core/plugin';
import type { EntityName } from './entity-address.ts';
import type { EntityRouter } from './entity-router.ts';

export class EntityRecipient implements Recipient {
  readonly address: string;
  /** Whoever is the entity now. */
  readonly uid: undefined = undefined;
  readonly #name: EntityName;
  readonly #router: EntityRouter;
  readonly #epoch: number | undefined;
  #watched: Map<Watcher, () => void> | undefined;

  /** @param epoch - of the owner that the sending node knew */
  constructor(router: EntityRouter, address: string, name: EntityName, epoch?: number) {
    this.address = address;
    this.#name = name;
    this.#router = router;
    this.#epoch = epoch;
  }

  /** What a message that has come by name is looked up in. */
  get protocol(): Protocol | undefined {
    return this.#router.protocolOf(this.#name.kind);
  }

  send(envelope: Envelope): SendResult {
    return this.#router.receive(this.#name, envelope, this.#epoch);
  }

  locate(): NodeId | undefined {
    return this.#router.locate(this.#name);
  }

  /** Of the actor that is the entity now: it also ends when the entity moves, or rests. */
  watch(watcher: Watcher): void {
    if (this.#watched?.has(watcher) === true) return;
    const present = this.#router.present(this.#name);
    if (present === undefined) {
      watcher.terminated(this);
      return;
    }
    const proxy: Watcher = {
      terminated: () => {
        if (this.#watched?.delete(watcher) === true) watcher.terminated(this);
      },
    };
    this.#watched ??= new Map();
    this.#watched.set(watcher, () => present.unwatch(proxy));
    present.watch(proxy);
  }

  unwatch(watcher: Watcher): void {
    this.#watched?.get(watcher)?.();
    this.#watched?.delete(watcher);
  }
}

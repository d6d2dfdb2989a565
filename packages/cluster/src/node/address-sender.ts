// Implements `ClusterManager.send`, which can first join the node of the receiver.

import {
  type ActorAddress,
  type ActorSystem,
  isActorError,
  type Message,
  type SendResult,
} from '@actor/core';
import { formatActorAddress } from '@actor/core/internal';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { splitAddress } from '../clustering/remoting/remote-recipient.ts';
import type { Incarnation } from './incarnation.ts';

export interface AddressSenderOptions {
  readonly system: ActorSystem;
  /** Returns the most recent incarnation, which may have ended. */
  readonly incarnation: () => Incarnation | undefined;
  /** Returns true while the node is joining or running. */
  readonly isActive: () => boolean;
  readonly join: (origin: string) => Promise<void>;
}

interface SendOptions {
  /**
   * Calls `join()` first if the receiver's node is not a member. That merges the two clusters.
   * @defaultValue false
   */
  readonly join?: boolean | undefined;
}

const sendOptions = new OptionTable<SendOptions>({ join: { rule: rules.flag, default: false } });

export class AddressSender {
  readonly #options: AddressSenderOptions;
  /** The joins in progress, by origin. Sends to one origin wait for the same join, which keeps their order. */
  readonly #pendingJoins = new Map<string, Promise<void>>();

  constructor(options: AddressSenderOptions) {
    this.#options = options;
  }

  /** See {@link ClusterManager.send}. */
  async send(to: string | ActorAddress, message: Message, options?: SendOptions): Promise<SendResult> {
    const { system, incarnation } = this.#options;
    const address = formatActorAddress(to);
    const mayJoin = options !== undefined && sendOptions.read(options).join;
    // JavaScript applications may pass a ref instead of a string.
    if (typeof address !== 'string') return system.send(address, message);
    const joining = mayJoin ? this.#joinUnlessMember(address) : undefined;
    if (joining !== undefined) await joining;
    const result = system.send(address, message);
    const lookup =
      result === 'accepted' ? incarnation()?.components.remoting?.pendingLookup(address) : undefined;
    return lookup === undefined || (await lookup) ? result : 'no-route';
  }

  /** Returns undefined if there is nothing to wait for. The promise rejects only if the join was refused or aborted. */
  #joinUnlessMember(address: string): Promise<void> | undefined {
    const { origin } = splitAddress(address);
    const pending = this.#pendingJoins.get(origin);
    const incarnation = this.#options.incarnation();
    if (pending !== undefined || incarnation === undefined || !this.#options.isActive()) return pending;
    const isOnTransport = origin.startsWith(`${incarnation.components.host.transport.kind}://`);
    if (!isOnTransport || incarnation.locate(address) !== undefined) return undefined;
    const joining = this.#options.join(origin).then(
      () => void this.#pendingJoins.delete(origin),
      (error: unknown) => {
        this.#pendingJoins.delete(origin);
        // The send then resolves with `no-route`, and its message becomes a dead letter.
        if (!isActorError(error, 'ACTOR_NO_ROUTE')) throw error;
      },
    );
    this.#pendingJoins.set(origin, joining);
    return joining;
  }
}

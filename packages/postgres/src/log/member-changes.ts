// Operator commands on the membership: permanently removing a node, and readmitting it.

import { ActorError, type NodeAddress, type NodeId } from '@actor/core';
import { pause, type PluginContext } from '@actor/core/plugin';

import type { Members } from './members.ts';
import type { PeerNotifier } from './peer-notifier.ts';
import { unconfirmedError } from './request-errors.ts';

const pollIntervalMs = 20;

export class MemberChanges {
  readonly #context: PluginContext;
  readonly #members: Members;
  readonly #notifier: PeerNotifier;

  constructor(context: PluginContext, members: Members, notifier: PeerNotifier) {
    this.#context = context;
    this.#members = members;
    this.#notifier = notifier;
  }

  /**
   * Readmits a node and waits until it is a member.
   * @throws {@link ActorError} like `Consensus.addNode`.
   */
  async readmitNode(nodeId: NodeId, address: NodeAddress): Promise<void> {
    const { addresses, runtime, timing } = this.#context;
    const found = await addresses.connect(address);
    if (found.nodeId !== nodeId)
      throw invalidNodeError(nodeId, `the node at that address is ${found.nodeId}, not ${nodeId}`);
    await this.#setBanned(nodeId, false);
    // Wait for the node to appear in the member table. Now that it is no longer banned, it rejoins with its
    // next heartbeat.
    const untilMs = runtime.monotonicMs() + timing.leaderTimeoutMs;
    while (!this.#members.has(nodeId)) {
      if (runtime.monotonicMs() > untilMs)
        throw unconfirmedError(`The node ${nodeId} did not appear in the member table in time`, 'unknown');
      await pause(runtime, pollIntervalMs);
    }
  }

  /**
   * Removes a node and bars it from rejoining.
   * @throws {@link ActorError} like `Consensus.removeNode`.
   */
  async remove(nodeId: NodeId): Promise<void> {
    if (this.#members.list().every((member) => member.nodeId === nodeId))
      throw invalidNodeError(nodeId, `${nodeId} is the only node, so it cannot be removed`);
    await this.#setBanned(nodeId, true);
  }

  async #setBanned(nodeId: NodeId, isBarred: boolean): Promise<void> {
    try {
      await this.#members.setBanned(nodeId, isBarred);
    } catch (error) {
      throw unconfirmedError('PostgreSQL did not confirm the membership change', 'unknown', error);
    }
    this.#notifier.broadcast('changed');
  }
}

const invalidNodeError = (nodeId: NodeId, reason: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `nodeId: ${reason}.`, {
    details: { path: 'nodeId', value: nodeId },
  });

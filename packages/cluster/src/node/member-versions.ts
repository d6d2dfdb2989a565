// Finds out which release each other node runs. The evidence is the node's session handshake, its registration in the
// shard table, or another member's report of its handshake. A node without any has an unknown version, which never counts
// as a supported one.

import { ActorError, type Member, type NodeId } from '@actor/core';
import { type Host, versionOfHost } from '../clustering/ownership/host.ts';
import { announcesEntityTypes } from '../clustering/ownership/hosting.ts';
import { commandRetryMs } from '../clustering/ownership/table-command.ts';
import { outdatedNodesError } from '../clustering/remoting/previous-release.ts';
import { previousReleaseVersion, releaseVersion } from '../clustering/remoting/versions.ts';
import { pollUntilNoNodesRemain } from './cluster-change.ts';
import type { Incarnation } from './incarnation.ts';

/** How long a starting node waits for the handshake of a member, which may have just failed. */
export const handshakeWaitMaxMs = 5_000;

/**
 * - `members`: all members.
 * - `consensus`: also the nodes of the consensus that are not members, such as a voter that is down.
 * - `participants`: the members that can vote or run entities. That is all of them without a consensus, and while the
 *   shard table is new, because this node may not have received the cluster's table yet.
 */
type Scope = 'members' | 'consensus' | 'participants';

export class MemberVersions {
  readonly #incarnation: Incarnation;

  constructor(incarnation: Incarnation) {
    this.#incarnation = incarnation;
  }

  /** Returns the members that are known to have a lower version. */
  membersBelow(version: number, scope: Scope): readonly NodeId[] {
    return [...this.#versions(scope)].flatMap(([nodeId, own = Infinity]) => (own < version ? nodeId : []));
  }

  /** Also returns the hosts of the shard table, which lists a crashed process until its lease has expired. */
  nodesBelow(version: number, scope: Scope = 'members'): readonly NodeId[] {
    const hosts = this.#hosts().filter((host) => versionOfHost(host) < version);
    return [...new Set([...this.membersBelow(version, scope), ...hosts.map(({ nodeId }) => nodeId)])].sort();
  }

  /** Waits until the version of each node is known, and resolves with the nodes for which it isn't at the deadline. */
  awaitKnown(scope: Scope, untilMs: number, signal?: AbortSignal): Promise<readonly NodeId[]> {
    const { runtime } = this.#incarnation.options.config;
    return pollUntilNoNodesRemain(() => this.#unknownNodes(scope), runtime, untilMs, signal);
  }

  /** Waits briefly for the participants' versions. Asks the other members about those that stay unknown, and returns them. */
  async awaitOrAskParticipants(signal?: AbortSignal): Promise<readonly NodeId[]> {
    const { options, components } = this.#incarnation;
    const untilMs = options.config.runtime.monotonicMs() + commandRetryMs;
    const unknown = await this.awaitKnown('participants', untilMs, signal);
    if (unknown.length > 0) components.versionReports.ask(unknown);
    return unknown;
  }

  #unknownNodes(scope: Scope): readonly NodeId[] {
    // The shard table then stops every node of an earlier release.
    if (this.#incarnation.components.coordination?.ownership.table.isActive(releaseVersion) === true)
      return [];
    return [...this.#versions(scope)]
      .flatMap(([nodeId, version]) => (version === undefined ? nodeId : []))
      .sort();
  }

  /** Returns the version of each other node, or undefined if it is unknown. */
  #versions(scope: Scope): ReadonlyMap<NodeId, number | undefined> {
    const { components, membership, options } = this.#incarnation;
    const members = scope === 'participants' ? this.#participants() : membership.members();
    const incarnations = new Map(members.map(({ nodeId, incarnation }) => [nodeId, incarnation]));
    // A registration is evidence only for its own process. A crashed one has the higher incarnation if a clock was set back.
    const registered = new Map(
      this.#hosts()
        .filter(({ nodeId, incarnation }) => incarnation === (incarnations.get(nodeId) ?? incarnation))
        .map((host) => [host.nodeId, versionOfHost(host)]),
    );
    const voters = scope === 'consensus' ? (components.coordination?.nodes() ?? []) : [];
    return new Map(
      [...incarnations.keys(), ...voters.map(({ nodeId }) => nodeId)]
        .filter((nodeId) => nodeId !== options.config.nodeId)
        .map((nodeId) => [
          nodeId,
          components.handshakes.versionOf(nodeId) ??
            registered.get(nodeId) ??
            components.versionReports.versionOf(nodeId, incarnations.get(nodeId)),
        ]),
    );
  }

  #participants(): readonly Member[] {
    const { components, membership } = this.#incarnation;
    const { coordination } = components;
    if (coordination === undefined || coordination.ownership.table.isNew) return membership.members();
    const voters = coordination.nodes().filter(({ isVoter }) => isVoter);
    const ids = new Set([...voters, ...this.#hosts()].map(({ nodeId }) => nodeId));
    // A node announces the entity types with `exclusive: false`, which it runs without the consensus.
    return membership
      .members()
      .filter(({ nodeId, metadata }) => ids.has(nodeId) || announcesEntityTypes(metadata));
  }

  #hosts(): readonly Host[] {
    return [...(this.#incarnation.components.coordination?.ownership.table.hosts.values() ?? [])];
  }
}

/**
 * Waits for the handshakes of the members that can vote or run entities. A silent one doesn't fail the start, but keeps the
 * shared stores closed.
 * @throws {@link ActorError} ACTOR_PROTOCOL_MISMATCH if such a member is older than the previous release.
 */
export async function requireSupportedMembers(incarnation: Incarnation): Promise<void> {
  const { config, signal } = incarnation.options;
  const table = incarnation.components.coordination?.ownership.table;
  const versions = new MemberVersions(incarnation);
  const untilMs = config.runtime.monotonicMs() + handshakeWaitMaxMs;
  const findOutdated = (): readonly NodeId[] => versions.membersBelow(previousReleaseVersion, 'participants');
  while (config.runtime.monotonicMs() < untilMs)
    if ((await versions.awaitOrAskParticipants(signal)).length === 0) break;
  // The table may yet arrive, and show that those members have no part in the cluster.
  await pollUntilNoNodesRemain(
    () => (table?.isNew === true ? findOutdated() : []),
    config.runtime,
    untilMs,
    signal,
  );
  const outdated = findOutdated();
  if (outdated.length > 0) throw outdatedNodesError(outdated);
}

/** @param consequence - the start of the message, which says what has not happened */
export function unknownVersionError(consequence: string, nodes: readonly NodeId[]): ActorError {
  const message = `${consequence}, because these nodes are unreachable and may run an earlier release: ${nodes.join(', ')}. Start them with this release, or remove them from the cluster.`;
  return new ActorError('ACTOR_NO_ROUTE', message, { outcome: 'none', details: { nodes } });
}

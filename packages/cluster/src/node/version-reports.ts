// Asks the other members which release a member runs, for a node whose own link to that member is broken. A member reports
// only a handshake that it has received itself, and a report holds only for the incarnation that it names.

import type { Member, NodeId } from '@actor/core';
import * as schema from '../codec/schema.ts';
import { NodeChannel } from '../clustering/remoting/node-channel.ts';
import { type NodeProtocol, nodeProtocol } from '../clustering/remoting/node-protocol.ts';
import type { RpcContext } from '../clustering/remoting/node-rpc.ts';

/** A question has no `version`. */
interface VersionMessage {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly version?: number | undefined;
}

const versionProtocol: NodeProtocol<VersionMessage> = nodeProtocol(
  'versions',
  'control',
  schema.object<VersionMessage>({
    nodeId: schema.string,
    incarnation: schema.count,
    version: schema.optional(schema.count),
  }),
);

/** The number of members that one round asks about. Later rounds ask about the rest. */
const questionsPerRoundMax = 8;

export interface VersionReportsOptions extends RpcContext {
  /** Returns the members, after it has ended the sessions with their earlier incarnations. */
  readonly members: () => readonly Member[];
}

export class VersionReports {
  readonly #options: VersionReportsOptions;
  readonly #channel: NodeChannel<VersionMessage>;
  /** Has at most one entry for each member. */
  readonly #reports = new Map<NodeId, VersionMessage>();

  constructor(options: VersionReportsOptions) {
    this.#options = options;
    this.#channel = new NodeChannel(options, versionProtocol);
    this.#channel.receive((from, message) => this.#receive(from.nodeId, message));
  }

  /** Returns the version that another member has reported for this incarnation of the node. */
  versionOf(nodeId: NodeId, incarnation: number | undefined): number | undefined {
    const report = this.#reports.get(nodeId);
    return report?.incarnation === incarnation ? report?.version : undefined;
  }

  /** Sends the questions once. The caller repeats them until it has the answers. */
  ask(nodeIds: readonly NodeId[]): void {
    const { handshakes } = this.#options;
    const members = this.#options.members();
    const peers = members.filter(
      ({ nodeId }) => handshakes.isIntroduced(nodeId) && handshakes.linkVersion(nodeId) >= 9,
    );
    const subjects = members.filter(({ nodeId }) => nodeIds.includes(nodeId)).slice(0, questionsPerRoundMax);
    for (const { nodeId, incarnation } of subjects)
      for (const peer of peers) this.#channel.send(peer.nodeId, { nodeId, incarnation });
  }

  #receive(from: NodeId, message: VersionMessage): void {
    const { nodeId, incarnation } = message;
    const incarnations = new Map(this.#options.members().map((one) => [one.nodeId, one.incarnation]));
    if (incarnations.get(nodeId) !== incarnation) return;
    if (message.version === undefined) {
      const version = this.#options.handshakes.versionOf(nodeId);
      if (version !== undefined) this.#channel.send(from, { nodeId, incarnation, version });
      return;
    }
    for (const known of this.#reports.keys()) if (!incarnations.has(known)) this.#reports.delete(known);
    this.#reports.set(nodeId, message);
  }
}

// Derives what this node needs in order to bootstrap a cluster from its options and its addresses. The result changes
// as discovery reports nodes and as names resolve.
import { ActorError, formatAddress, type NodeId } from '@actor/core';
import type { ConsensusContext } from '@actor/core/plugin';
import type { AddressList, ListedNode, Requirement } from '../members/bootstrap-message.ts';
import { countNodes } from '../members/bootstrap-quorum.ts';
import type { ResolvedRaftOptions } from '../options.ts';
import type { ClosedPorts } from './closed-ports.ts';

export interface KnownAddresses {
  readonly listed: readonly ListedNode[];
  readonly connected: readonly NodeId[];
  readonly ports: ClosedPorts;
}

export function deriveRequirement(
  options: ResolvedRaftOptions,
  context: ConsensusContext,
  { listed, connected, ports }: KnownAddresses,
): Requirement {
  const { forceBootstrap, bootstrapExpect = context.bootstrapExpect } = options;
  const isSelf = ({ nodeId }: ListedNode): boolean => nodeId === context.nodeId;
  const isPresent = (node: ListedNode): boolean => isSelf(node) || connected.includes(node.nodeId ?? '');
  const all = [{ address: formatAddress(context.addresses.own()), nodeId: context.nodeId }, ...listed];
  const requiring = (needs: AddressList['needs'], nodes: readonly ListedNode[]): Requirement => ({
    expect: bootstrapExpect ?? (needs === 'discovery' ? 2 : (countNodes(nodes) >> 1) + 1),
    list: { nodes, needs, isExpectDerived: bootstrapExpect === undefined },
  });

  if (forceBootstrap) return requiring('all', all.filter(isSelf));
  if (context.areCandidatesKnown?.() === false) return requiring('discovery', all);
  if (options.bootstrapWithAll) return requiring('all', all);
  if (bootstrapExpect === undefined || 2 * bootstrapExpect > countNodes(all))
    return requiring('majority', all);
  // A minority of this list is enough for a cluster, so even a majority can't rule one out. A fixed list of all nodes
  // may name some that start later, and their machines answer for them.
  const isListOfAll = context.isComplete?.() !== false && listed.some(isSelf);
  const absent = all.filter((node) => !isPresent(node)).map(({ address }) => address);
  return requiring('all', isListOfAll && ports.areAllClosed(absent) ? all.filter(isPresent) : all);
}

/**
 * Requires `bootstrapExpect` if discovery may list only some of the initial nodes, because a subset could
 * otherwise bootstrap a second cluster.
 */
export function requireBootstrapExpect(options: ResolvedRaftOptions, context: ConsensusContext): void {
  const isKnown = (options.bootstrapExpect ?? context.bootstrapExpect) !== undefined;
  if (isKnown || context.isPermanentObserver === true || context.isComplete?.() !== false) return;
  throw new ActorError(
    'ACTOR_CONFIG_INVALID',
    'bootstrapExpect: discovery may not list all initial nodes, so set this option to the number of nodes required to bootstrap the cluster.',
    { details: { path: 'bootstrapExpect', value: undefined } },
  );
}

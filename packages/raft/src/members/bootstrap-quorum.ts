// Decides whether a set of nodes may bootstrap a cluster. A silent address may have a cluster already, or be forming
// one. Each node therefore needs either every node on its address list, or a majority of nodes that share this list,
// and each of those needs the same for its own list. Two such sets overlap whenever their lists lead to common nodes,
// which is what Paxos requires of its quorums.
import type { NodeId } from '@actor/core';
import type { AddressList, ListedNode } from './bootstrap-message.ts';

/** The address lists of some nodes. A node whose list is too long to send is taken to share any list. */
export type AddressLists = ReadonlyMap<NodeId, AddressList | undefined>;

/**
 * Returns the largest subset of `supporters` in which every node has the nodes that its list requires.
 * @param bystanders - Nodes that have no cluster and take no part in this ballot, such as permanent observers.
 */
export function findFounders(supporters: AddressLists, bystanders: AddressLists): readonly NodeId[] {
  const present = new Map([...bystanders, ...supporters]);
  for (let size = Infinity; present.size < size;) {
    size = present.size;
    for (const [nodeId, list] of present)
      if (list !== undefined && !isSatisfied(list, present, bystanders)) present.delete(nodeId);
  }
  return [...supporters.keys()].filter((nodeId) => present.has(nodeId));
}

/** Returns the number of nodes on a list. An address that has never answered counts as a node of its own. */
export const countNodes = (nodes: readonly ListedNode[]): number =>
  new Set(nodes.map(({ address, nodeId }) => nodeId ?? address)).size;

function isSatisfied(
  { nodes, needs }: AddressList,
  present: AddressLists,
  bystanders: AddressLists,
): boolean {
  if (needs === 'discovery') return false;
  const answered = nodes.flatMap(({ nodeId }) => (nodeId !== undefined && present.has(nodeId) ? nodeId : []));
  if (answered.length === nodes.length) return true;
  if (needs === 'all') return false;
  const sharers = [...new Set(answered)].filter((nodeId) => {
    const theirs = present.get(nodeId)?.nodes ?? nodes;
    return includesAll(theirs, nodes) && includesAll(nodes, theirs);
  });
  const bystanderCount = sharers.filter((nodeId) => bystanders.has(nodeId)).length;
  return 2 * (sharers.length - bystanderCount) > countNodes(nodes) - bystanderCount;
}

/** Two lists may name one node by different addresses, or only one of them may know the node at an address. */
function includesAll(list: readonly ListedNode[], others: readonly ListedNode[]): boolean {
  const names = new Set(list.flatMap(({ address, nodeId = address }) => [address, nodeId]));
  const isNamed = ({ address, nodeId = address }: ListedNode): boolean =>
    names.has(address) || names.has(nodeId);
  return countNodes(others.filter(isNamed)) === countNodes(others);
}

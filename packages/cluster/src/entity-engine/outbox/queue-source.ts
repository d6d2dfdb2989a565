// Formats and parses a "source", the name by which nodes refer to the outbox queue of a store. Stores have no
// cluster-wide names, so the source is the name of an entity type that uses the store, such as `order`. For a
// node-local store the node's id is appended, as in `order@node-1`. Entity types can share a store, so
// several sources may name the same queue.

import type { NodeId } from '@actor/core';
import type { StateQueue } from '@actor/core/plugin';

/** The operations that a receiving entity needs on a sender's outbox queue, which may be on another node. */
export type SourceQueue = Pick<StateQueue, 'read' | 'update'>;

export const formatSource = (type: string, nodeId: NodeId | undefined): string =>
  nodeId === undefined ? type : `${type}@${nodeId}`;

export function parseSource(source: string): { readonly type: string; readonly nodeId: NodeId | undefined } {
  const at = source.indexOf('@');
  return at < 0
    ? { type: source, nodeId: undefined }
    : { type: source.slice(0, at), nodeId: source.slice(at + 1) };
}

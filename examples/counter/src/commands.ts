// The IPC messages between the demo and its nodes: commands to a node, and reports from it.

import type { Count } from './contract.ts';
import type { NodeState } from './settled.ts';

export interface Commands {
  /** Increments the named counter `times` times, and returns the last reply. */
  count: { order: { name: string; times: number }; result: Count };
  /** Reads the named counter once, with the given timeout. */
  read: { order: { name: string; timeoutMs: number }; result: Count };
  /** Isolates the given node from the others. Without a node, heals the partition. */
  cutOff: { order: { node?: string }; result: Record<string, never> };
  /** Returns the node's readiness and its view of the members. */
  state: { order: Record<string, never>; result: NodeState };
  /** Leaves the cluster and exits. */
  leave: { order: Record<string, never>; result: Record<string, never> };
}

export type Command = {
  [K in keyof Commands]: { id: number; name: K; order: Commands[K]['order'] };
}[keyof Commands];

export type Report =
  | { kind: 'running'; address: string; incarnation: number }
  | { kind: 'member'; event: string; nodeId: string; incarnation: number; members: number }
  | { kind: 'leader'; leader: string }
  | { kind: 'done'; id: number; result: unknown }
  | { kind: 'failed'; id: number; reason: string };

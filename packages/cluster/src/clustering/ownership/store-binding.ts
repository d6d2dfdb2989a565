// A binding records in the shard table which store holds an entity type's data. It has no effect on who owns a shard. A
// node whose store has no identity can't tell where the data is, and so removes the binding when it first registers
// the type.

import type { StoreIdentity } from '@actor/core/plugin';
import { replicatedIdentity } from '../../primitives/replicated-identity.ts';
import type { Host } from './host.ts';

/** This is a stored format. */
export interface StoreBinding {
  /** A binding replaces only one of a lower generation, so the first of two concurrent ones wins. */
  readonly generation: number;
  readonly store?: StoreIdentity | undefined;
}

/** The type may have data in a store that is not recorded. Offering this binding never changes another one. */
export const unknownBinding: StoreBinding = { generation: 0 };
/** The type has no data in a shared store, so any store may be bound. */
export const freeBinding: StoreBinding = { generation: 1 };

/** Returns a binding to the store that replaces `current`. */
export const nextBinding = (current: StoreBinding, store: StoreIdentity): StoreBinding => ({
  generation: Math.max(current.generation, freeBinding.generation) + 1,
  store,
});

interface BindableType {
  readonly binding?: StoreBinding | undefined;
  readonly group?: string | undefined;
}

/** @param type - the type's record, or undefined if the table has none */
export function bindingOf(type: BindableType | undefined): StoreBinding {
  if (type === undefined) return freeBinding;
  const { binding, group } = type;
  // Check the field here. The table can't reject an invalid one, because all releases must accept the same commands.
  if (typeof binding?.generation === 'number') return binding;
  return group === undefined ? unknownBinding : nextBinding(freeBinding, replicatedIdentity(group));
}

export const newerBinding = (current: StoreBinding, offered: StoreBinding): StoreBinding =>
  offered.generation > current.generation ? offered : current;

/** Returns the record that the table stores when a host registers a type. */
export function withAgreedBinding<T extends BindableType>(before: T | undefined, offered: T): T {
  if (offered.binding === undefined) return offered;
  return { ...offered, binding: newerBinding(bindingOf(before), bindingOf(offered)) };
}

/** The bindings in this node's copy of the shard table. */
export interface StoreBindings {
  of(type: string): StoreBinding;
  /**
   * Waits until the copy has every committed change. A store can't be used without its binding, so an outage of the
   * consensus counts as one of the store.
   */
  catchUp(): Promise<void>;
  /**
   * Proposes the binding whenever this node registers. If it is newer, and the node has the type, registers again now.
   */
  offer(type: string, binding: StoreBinding): Promise<void>;
  /** Returns the hosts of other nodes that accept shards of the type, oldest first. Their processes may have ended. */
  servingHosts(type: string): readonly Pick<Host, 'nodeId' | 'incarnation'>[];
  /** Returns true if the cluster may have run a release that stored no shard counts. */
  mayLackShardCounts(): boolean;
}

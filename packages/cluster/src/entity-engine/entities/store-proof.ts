// Checks that this node has the right store for an entity type. The shard table records the identity of each type's
// store, which is called its binding. Until the check has passed, the node must not read or write the type's data,
// because another store would answer as if the entities were empty.
//
// The first node that starts a type binds it. It can be bound to another store only after all its nodes have stopped.

import { ActorError } from '@actor/core';
import type { StoreIdentity } from '@actor/core/plugin';
import {
  freeBinding,
  nextBinding,
  type StoreBinding,
  type StoreBindings,
  unknownBinding,
} from '../../clustering/ownership/store-binding.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { isReplicated, replicatedIdentity } from '../../primitives/replicated-identity.ts';
import type { EngineContext } from '../context/engine-context.ts';

export interface StoreProofOptions extends EngineContext {
  readonly type: string;
  readonly store: Pick<StoreAdapter, 'identify' | 'group'>;
  /** Undefined if no consensus decides the owners of the type. */
  readonly bindings: StoreBindings | undefined;
  /** Resolves with true if a node has ever started the type on this store. */
  readonly hasShardCount: () => Promise<boolean>;
  /** Resolves when this node's first attempt to register the type has ended. */
  readonly registration: () => Promise<void>;
}

/** Returns the binding with which a node registers a type before it has read the store. */
export function initialBinding(store: StoreAdapter | undefined): StoreBinding | undefined {
  if (store === undefined || store.scope === 'node') return freeBinding;
  if (store.group !== undefined) return nextBinding(freeBinding, replicatedIdentity(store.group));
  return store.identify && unknownBinding;
}

export class StoreProof {
  readonly #options: StoreProofOptions;
  #identity: StoreIdentity | undefined;
  /** The result of the last comparison. It still holds if a node of an earlier release removes the binding. */
  #isProven: boolean;
  #isRefused = false;
  #hasSeenOtherStoreServed = false;
  #pendingProof: Promise<void> | undefined;

  constructor(options: StoreProofOptions) {
    const { store, bindings } = options;
    this.#options = options;
    this.#identity = store.group === undefined ? undefined : replicatedIdentity(store.group);
    this.#isProven = bindings === undefined || (store.group ?? store.identify) === undefined;
  }

  /** True if the store is the bound one, or if this node has no means to check that. */
  get isProven(): boolean {
    const { type, bindings } = this.#options;
    const bound = this.#identity && bindings?.of(type).store;
    if (bound) this.#isProven = bound.id === this.#identity?.id;
    return this.#isProven;
  }

  /** True if the store is known to be the wrong one. */
  get isRefused(): boolean {
    return this.#isRefused && !this.isProven;
  }

  /** Runs `body` once the store is proven. @throws as {@link StoreProof.prove} does. */
  ifProven<T>(body: () => Promise<T>): Promise<T> {
    return this.isProven ? body() : this.prove().then(body);
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_UNAVAILABLE for the wrong store; any error of the store or the consensus. */
  prove(): Promise<void> {
    if (this.isProven) return Promise.resolve();
    return (this.#pendingProof ??= this.#prove().finally(() => (this.#pendingProof = undefined)));
  }

  /**
   * Compares the store with the binding, and proposes it as the type's store if that is allowed. If this node has not
   * registered the type yet, the proposal is sent with the registration.
   * @throws as {@link StoreProof.prove} does.
   */
  async offer(): Promise<void> {
    const { type, store, bindings, isInMaintenance, logger } = this.#options;
    if (bindings === undefined || this.isProven) return;
    const identity = (this.#identity = (await store.identify?.()) ?? this.#identity);
    if (identity === undefined) return;
    await bindings.catchUp();
    const binding = bindings.of(type);
    const bound = binding.store;
    if (bound?.id === identity.id) return bindings.offer(type, binding);
    // A change from one replicated store to another counts as deliberate. Their groups are named in the application's
    // code, so the cause can't be a mistyped address.
    const isDeliberate = isInMaintenance || (isReplicated(bound) && isReplicated(identity));
    const mayReplace = isDeliberate && this.#haveAllStopped(bindings.servingHosts(type));
    if (!mayReplace && !(await this.#mayBind(binding))) {
      this.#isRefused = true;
      await bindings.offer(type, unknownBinding);
      throw wrongStoreError(type, identity, bound);
    }
    if (bound !== undefined)
      logger.warn({ entities: type, from: bound, to: identity }, 'binding an entity type to another store');
    await bindings.offer(type, nextBinding(binding, identity));
  }

  async #prove(): Promise<void> {
    const { type } = this.#options;
    await this.offer();
    if (this.isProven) return;
    await this.#options.registration();
    // Compare again, because another node may have bound the type to its store first.
    await this.offer();
    if (this.isProven) return;
    const why = `The store of "${type}" is not bound to that entity type yet. Retry.`;
    throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' });
  }

  /**
   * Returns true if no node serves the type from the bound store. A crashed node counts until it is evicted. Once a
   * running node has been seen, the result stays false. Otherwise a node with a wrong store address would take over
   * the type as soon as the others stop.
   */
  #haveAllStopped(hosts: ReturnType<StoreBindings['servingHosts']>): boolean {
    this.#hasSeenOtherStoreServed ||= this.#options
      .members()
      .some((member) =>
        hosts.some((host) => host.nodeId === member.nodeId && host.incarnation === member.incarnation),
      );
    return hosts.length === 0 && !this.#hasSeenOtherStoreServed;
  }

  async #mayBind({ store, generation }: StoreBinding): Promise<boolean> {
    const { bindings, hasShardCount } = this.#options;
    if (store) return false;
    if (generation !== unknownBinding.generation) return true;
    // The type has already run, but no store was recorded for it. The right store is then the one that holds the
    // type's shard count.
    return bindings?.mayLackShardCounts() === true || hasShardCount();
  }
}

/** The error is retryable, so that outbox messages and reliable calls wait for a node with the right store. */
function wrongStoreError(type: string, own: StoreIdentity, bound: StoreIdentity | undefined): ActorError {
  const describe = ({ description, id }: StoreIdentity): string => `${description} (id ${id})`;
  const expected = bound ? `is bound to ${describe(bound)}` : 'has run on another store before';
  const why = `The entity type "${type}" ${expected}, but this node has ${describe(own)}. Correct the store's address on this node. To change the store on purpose, stop all nodes, and start them once with ACTOR_MAINTENANCE=1.`;
  return new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, {
    outcome: 'none',
    details: { kind: type, store: own, boundStore: bound },
  });
}

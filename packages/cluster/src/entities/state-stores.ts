// The stores of a node's entities. They outlive its lives, and start with the first of them.

import {
  ActorError,
  type ConsensusGroup,
  type StateMachine,
  type StateStoreFactory,
  type StopOptions,
} from '@actor/core';
import { checkPlugin, type StateStoreContext } from '@actor/core/plugin';

import { EntityStateMachine } from '../state/state-machine.ts';
import { BoundedStore } from './bounded-store.ts';

export interface StateStoresOptions {
  readonly context: Omit<StateStoreContext, 'replicate'>;
  /** Undefined where the config has no consensus. */
  readonly replicate: ((name: string, machine: StateMachine) => Promise<ConsensusGroup>) | undefined;
}

const retryMs = 1_000;

export class StateStores {
  readonly #options: StateStoresOptions;
  /** One for each factory: several kinds may share it. */
  readonly #stores = new Map<StateStoreFactory, BoundedStore>();
  #isStopped = false;
  readonly #groups = new Map<string, Promise<ConsensusGroup>>();

  constructor(options: StateStoresOptions) {
    this.#options = options;
  }

  /**
   * @param mayLose - whether the states may be lost with this node
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID when they are, and may not, or when the store lacks a method.
   */
  open(factory: StateStoreFactory, mayLose: boolean): BoundedStore {
    const store = this.#stores.get(factory) ?? this.#create(factory);
    if (store.scope === 'node' && !mayLose) {
      const why =
        'store: it keeps states at this node alone, so that they are lost with it. Take replicatedState() or a database, or say stateLoss: "accepted".';
      throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'store' } });
    }
    this.#stores.set(factory, store);
    return store;
  }

  /** This node takes part in a group that keeps states of the cluster, so that a majority of all does. */
  keep(group: string): void {
    if (this.#isStopped || this.#groups.has(group)) return;
    this.#join(group, new EntityStateMachine()).catch((error: unknown) => {
      const { logger, runtime } = this.#options.context;
      if (this.#isStopped) return;
      logger.debug({ err: error, group }, 'this node keeps no states yet');
      runtime.after(retryMs, () => this.keep(group));
    });
  }

  async stop(options: StopOptions): Promise<void> {
    this.#isStopped = true;
    const stops = await Promise.allSettled([...this.#stores.values()].map((store) => store.stop(options)));
    for (const stop of stops) if (stop.status === 'rejected') throw stop.reason;
  }

  #create(factory: StateStoreFactory): BoundedStore {
    const { context, replicate } = this.#options;
    const join = replicate && ((name: string, machine: StateMachine) => this.#join(name, machine));
    const store = factory({ ...context, replicate: join });
    checkPlugin('store', store, context.logger);
    return new BoundedStore(store, context.runtime, context.logger);
  }

  /** Stores of one name are one store. */
  #join(name: string, machine: StateMachine): Promise<ConsensusGroup> {
    const known = this.#groups.get(name) ?? this.#options.replicate?.(name, machine);
    if (known === undefined) throw new ActorError('ACTOR_ASSERTION', 'There is nothing to replicate with.');
    this.#groups.set(name, known);
    known.catch(() => this.#groups.delete(name));
    return known;
  }
}

// Entities and singletons that each hold one number, in the store of the runs. Some of their writes reach that store
// only after the entity was loaded again. Every read and every acknowledged call must fit register-model.ts.
import type { ClusterManager } from '@actor/cluster';
import {
  type ActorRef,
  ask,
  type Entity,
  protocol,
  type Runtime,
  type StateStore,
  type StateStoreFactory,
  view,
} from '@actor/core';
import { messageOf, pause } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { Engine } from './engine.ts';
import type { Ledger } from './ledger.ts';
import { recoveryMs } from './provider.ts';
import { RegisterModel } from './register-model.ts';
import type { Worker } from './repeat-check.ts';
import { interceptWrites } from './store-outages.ts';

/** `swap` replies with the previous value, and writes nothing if the new one is the same. */
const messages = { swap: ask<number, number>(), read: ask<void, number>(), value: view<void, number>() };
const Durable = protocol('register-durable', messages);
const Events = protocol('register-events', messages);
/** Its handlers don't run ahead: each call waits until the earlier ones are stored. */
const Serial = protocol('register-serial', messages);
const Single = protocol('register-singleton', messages);

interface State {
  value: number;
}

const id = 'one';
/** The cluster waits this long for a store. */
const storeTimeoutMs = 10_000;
const lateShare = 0.2;
const callsMin = 25;

export class Registers {
  readonly #ledger: Ledger;
  readonly #random: RandomStream;
  readonly #models = new Map<string, RegisterModel>();
  readonly #callers: Promise<void>[] = [];
  /** The registers whose writes are no longer delayed. */
  readonly #finished = new Set<string>();
  #isHealed = false;

  constructor(ledger: Ledger, random: RandomStream) {
    this.#ledger = ledger;
    this.#random = random;
  }

  host(cluster: ClusterManager, { core }: Engine, store: StateStoreFactory): void {
    const read = ({ state }: { readonly state: Readonly<State> }): number => state.value;
    const apply = (state: State, value: number): void => void (state.value = value);
    const common = { state: (): State => ({ value: 0 }), views: { value: read } };
    const swap = (
      { name }: typeof Durable,
      { value: before }: Readonly<State>,
      value: number,
      write: () => void,
    ): number => {
      this.#models.get(name)?.recordWrite(value);
      if (value !== before) write();
      return before;
    };
    const createDurable = (type: typeof Durable): Entity<typeof messages, State, void> =>
      core.durable(type, {
        ...common,
        on: { read, swap: ({ state }, value) => swap(type, state, value, () => apply(state, value)) },
      });
    const events = core.durable(Events, {
      ...common,
      apply,
      on: { read, swap: (ctx, value) => swap(Events, ctx.state, value, () => ctx.record(value)) },
    });
    const serial = core.durable(Serial, {
      ...common,
      runAhead: false,
      on: { read, swap: ({ state }, value) => swap(Serial, state, value, () => apply(state, value)) },
    });
    const options = { store, shards: 1, passivateAfterMs: 2_000 };
    cluster.entities(createDurable(Durable), options);
    cluster.entities(events, options);
    cluster.entities(serial, options);
    cluster.singleton(createDurable(Single), { name: id, store });
  }

  /** Makes some writes of the registers arrive after their timeout, and never answers them. */
  inject(store: StateStore, { runtime }: Worker): StateStore {
    return interceptWrites(store, (key, write) => {
      const name = /^(register-\w+)[./]/.exec(key)?.[1];
      if (name === undefined || !key.includes('/')) return write();
      if (this.#finished.has(name) || !this.#random.chance(lateShare)) return write();
      runtime.after(storeTimeoutMs + this.#random.below(this.#random.pick([20, 3_000])), () => {
        write().then(
          () => this.#ledger.count('late writes of registers that the store accepted'),
          () => this.#ledger.count('late writes of registers that the store rejected'),
        );
      });
      return new Promise(() => {});
    });
  }

  start(cluster: ClusterManager, engine: Engine, runtime: Runtime): void {
    for (const type of [Durable, Events, Serial, Single]) {
      const ref = type === Single ? cluster.singleton(type, { name: id }) : cluster.entities(type).get(id);
      this.#callers.push(this.#use(type.name, ref, engine, runtime));
    }
  }

  /** Resolves when each register has accepted a last write. Call it after the faults. */
  async finish(): Promise<void> {
    this.#isHealed = true;
    await Promise.all(this.#callers);
  }

  async #use(name: string, ref: ActorRef<typeof Durable>, { core }: Engine, runtime: Runtime): Promise<void> {
    const [ledger, random, model] = [this.#ledger, this.#random.fork(name), new RegisterModel()];
    this.#models.set(name, model);
    const call = async (
      kind: 'views' | 'reads' | 'writes',
      timeoutMs: number,
      value?: number,
    ): Promise<void> => {
      model.startCall();
      const found = await (kind === 'views'
        ? core.live(ref).value().get({ timeoutMs })
        : value === undefined
          ? ref.ask.read(undefined, { timeoutMs })
          : ref.ask.swap(value, { timeoutMs }));
      const possible = model.possibleValues.join(' or ');
      ledger.count(found === value ? 'calls of registers that changed nothing' : `${kind} of registers`);
      if (kind === 'views' ? model.acceptView(found) : model.acceptAsk(found, value ?? found)) return;
      ledger.violate(
        'order',
        undefined,
        `One of the ${kind} of ${name} found ${found} instead of ${possible}.`,
      );
    };
    for (let number = 1; number <= callsMin || !this.#isHealed; number += 1) {
      const kind = random.pick(['views', 'reads', 'writes', 'writes', 'writes'] as const);
      const value = random.chance(0.3) ? model.possibleValues[0] : number;
      await call(kind, random.pick([2_000, 15_000]), kind === 'writes' ? value : undefined).catch(() =>
        ledger.count('failed calls of registers'),
      );
      await pause(runtime, random.pick([1, 1, 200, 1_000, 3_000]));
    }
    this.#finished.add(name);
    await pause(runtime, storeTimeoutMs + recoveryMs);
    await call('writes', 60_000, -1).catch((error: unknown) =>
      ledger.violate('progress', undefined, `${name} fails after the faults: ${messageOf(error)}`),
    );
  }
}

// Converts a replicated store from the oldest format while nodes crash and entities are written. No reminder from a per-shard list may
// be lost or reappear, and queries must match the stored states.

import { ask, type ConsensusGroup, durable, isActorError, message, protocol, tell } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { ReminderList } from '../../src/entity-engine/reminders/reminder-list.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import type { FindableEntities } from '../../src/index.ts';
import {
  type OldRecord,
  type OldReminder,
  oldReminderLists,
  oldState,
  preparedReplicatedState,
  writeUnnamed,
} from '../older-formats.ts';
import { findAll } from '../queries/shop.ts';
import { World } from '../world.ts';

const Bell = protocol('bell', { set: ask<number, void>(), get: ask<void, State>(), ring: tell<string>() });
interface State {
  pitch: number;
  readonly rung: string[];
}
const bell = durable(Bell, {
  state: (): State => ({ pitch: 0, rung: [] }),
  on: {
    set: (ctx, pitch) => void (ctx.state.pitch = pitch),
    get: (ctx) => ctx.state,
    ring: (ctx, name) => void ctx.state.rung.push(name),
  },
});
const index = { fields: ({ pitch }: State) => ({ pitch }), lists: [['pitch']] } as const;

const ids = Array.from({ length: 12 }, (_, number) => `${number}`);
const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 1) }, (_, at) => at + 1);

/** Resolves to true if the call is known to have succeeded. */
const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    (error: unknown) => {
      if (!isActorError(error) || (!error.retryable && error.outcome !== 'unknown')) throw error;
      return false;
    },
  );

class Run {
  readonly world: World;
  readonly random: RandomStream;
  readonly nodes = new Map<string, FindableEntities<typeof Bell, { pitch: number }>>();
  /** The allowed delivery counts of each reminder, keyed by `id name`. */
  readonly rings = new Map<string, readonly number[]>();
  /** Resolves once the old data is written. Every store waits for that before it starts. */
  oldData: Promise<void> | undefined;
  hasOldData = false;

  constructor(seed: number) {
    [this.world, this.random] = [new World(seed), new RandomStream(seed)];
  }

  get anyName(): string {
    return this.random.pick([...this.nodes.keys()]);
  }

  get any(): FindableEntities<typeof Bell, { pitch: number }> {
    return this.random.pick([...this.nodes.values()]);
  }

  start(name: string): Promise<void> {
    const node = this.world.make(name, this.world.withRaft(name));
    const passivateAfterMs = this.random.pick([2_000, 600_000]);
    this.nodes.set(
      name,
      node.entities(bell, {
        store: preparedReplicatedState((group) => this.#writeOldData(group)),
        shards: 4,
        passivateAfterMs,
        index,
      }),
    );
    return node.start();
  }

  #writeOldData(group: ConsensusGroup): Promise<void> {
    if (this.hasOldData) return Promise.resolve();
    const nowMs = this.world.seat('a').runtime.wallMs();
    const reminders = Array.from({ length: 40 }, (_, at): OldReminder => [
      this.random.pick(ids),
      `old${at}`,
      Math.round(nowMs) + this.random.pick([5, 3_000, 60_000]),
    ]);
    const states = ids.map((id) => oldState(`bell/${id}`, { pitch: 0, rung: [] }));
    const write = async (records: readonly OldRecord[]): Promise<void> => {
      for (const [id, name] of reminders) this.rings.set(`${id} ${name}`, [1]);
      await writeUnnamed(group, records);
      this.hasOldData = true;
    };
    return (this.oldData ??= write([...states, ...oldReminderLists('bell', 4, reminders)]));
  }

  /**
   * Saves a random entity and sets a reminder with a random delay. Half of the longest reminders are deleted
   * again.
   */
  async work(): Promise<void> {
    const { random, rings, any: bells } = this;
    const [id, name, afterMs] = [random.pick(ids), `${rings.size}`, random.pick([5, 50, 3_000, 60_000])];
    const key = `${id} ${name}`;
    rings.set(key, [0, 1]);
    void succeeds(bells.get(id).ask.set(random.below(4)));
    if (!(await succeeds(bells.remind(id, name, { afterMs }, message('ring', name))))) return;
    const isForgotten = afterMs === 60_000 && random.below(2) === 0;
    if (!isForgotten) rings.set(key, [1]);
    else if (await succeeds(bells.forget(id, name))) rings.set(key, [0]);
  }

  async workFor(steps: number, stepMs: number): Promise<void> {
    for (let step = 0; step < steps; step += 1) {
      void this.work();
      await this.world.simulation.advance(stepMs);
    }
  }
}

test.each(seeds)(
  'crashes during the conversion lose no reminder and no index row (seed %i)',
  async (seed) => {
    const run = new Run(seed);
    const { world, random } = run;
    const { simulation } = world;
    const apply = vi.spyOn(EntityStateMachine.prototype, 'apply');
    const clear = vi.spyOn(ReminderList.prototype, 'clear');
    onTestFinished(() => void vi.restoreAllMocks());
    await simulation.settle(Promise.all([...'abc'].map((name) => run.start(name))));
    await simulation.runUntil(() => run.hasOldData);
    for (let round = 0; round < 2; round += 1) {
      // The first crash comes before the store is enabled, or while the first reminders are copied.
      const untilEntries = apply.mock.calls.length + random.below(round === 0 ? 12 : 200);
      await run.workFor(round * random.below(12), random.pick([1, 4, 15]));
      for (let step = 0; step < 1_000 && apply.mock.calls.length < untilEntries; step += 1)
        await simulation.advance(0.5);
      if (round === 0) expect(clear).not.toHaveBeenCalled();
      const victims = random.below(4) === 0 ? [...'abc'] : [run.anyName];
      for (const name of victims) world.crash(name);
      await simulation.advance(random.pick([10, 6_000]));
      await simulation.settle(Promise.all(victims.map((name) => run.start(name))));
      await run.workFor(8, random.pick([5, 1_000]));
    }
    await world.agree('abc');
    await simulation.advance(90_000);

    const states = await simulation.settle(Promise.all(ids.map((id) => run.any.get(id).ask.get())));
    const rung = states.flatMap((state, at) => state.rung.map((name) => `${at} ${name}`));
    const times = (key: string): number => rung.filter((one) => one === key).length;
    expect([...run.rings].filter(([key, allowedCounts]) => !allowedCounts.includes(times(key)))).toEqual([]);
    const exist = await simulation.settle(Promise.all(ids.map((id) => run.any.exists(id))));
    const held = states.flatMap(({ pitch }, at) => (exist[at] ? `${pitch} ${at}` : []));
    for (const bells of run.nodes.values()) {
      const found = await simulation.settle(findAll(bells, { orderBy: 'pitch', limit: 5 }));
      expect(found.map(({ pitch, id }) => `${pitch} ${id}`)).toEqual(held.toSorted());
    }
    const left = await simulation.settle(Promise.all(ids.map((id) => run.any.reminders(id))));
    expect(left.flat()).toEqual([]);
    await world.stop();
  },
);

// Checks a bulk call against a model. Each charger logs its handlers in its state, and the model replays those logs.
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, refuse, reliable } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { expect } from 'vitest';
import { callEveryMatch, manyEntities } from '../src/index.ts';
import { type Faults, inBatches, withFaults } from './faults.ts';

type Settings = { tenant: string; amps: number };
type Entry = Settings & { by: 'owner' | 'call' | 'undo' };

const Charger = protocol('charger', {
  set: ask<Partial<Settings>>(),
  raise: ask<void, number, { locked: void }>(),
  restore: ask<number>(),
  erase: ask<void, Entry[]>(),
  expire: ask<number>(),
  log: ask<void, Entry[]>(),
});

const latest = (log: readonly Entry[]): Settings => log.at(-1) ?? { tenant: 'acme', amps: 0 };
/** The initial state matches, and so does a charger that has been called. */
const where = { tenant: 'acme', amps: { before: 20 } };
const isMatch = ({ tenant, amps }: Settings) => tenant === 'acme' && amps < 20;

export const endings = [
  'finish',
  'undo',
  'cancel',
  'refuse',
  'finish without undo',
  'cancel without undo',
] as const;
type Scenario = { seed: number; size: number; ending: (typeof endings)[number] };
type Bug = (id: string, by: Entry['by']) => boolean;

function hostWith({ seed, size, ending }: Scenario, fails: Bug, isMigrated: boolean) {
  const add = (
    ctx: { state: { log: Entry[] }; entityId: string },
    by: Entry['by'],
    to: Partial<Settings>,
  ) => {
    ctx.state.log.push({ ...latest(ctx.state.log), ...to, by });
    if (by !== 'owner' && fails(ctx.entityId, by)) throw new Error('planted failure');
  };
  const charger = durable(Charger, {
    state: () => ({ log: [] as Entry[] }),
    // A migration rebuilds the index.
    migrate: isMigrated ? { 1: { additive: true } } : undefined,
    on: {
      set: (ctx, settings) => add(ctx, 'owner', settings),
      raise(ctx) {
        if (ending === 'refuse' && ctx.entityId === idOf(size - 1)) throw refuse(Charger, 'locked');
        const { amps } = latest(ctx.state.log);
        add(ctx, 'call', { amps: amps + 1 });
        return amps;
      },
      restore: (ctx, amps) => add(ctx, 'undo', { amps }),
      erase: (ctx) => (ctx.delete(), ctx.state.log),
      expire: (ctx, ms) => ctx.deleteAfter(ms),
      log: ({ state }) => state.log,
    },
  });
  return defineApp((cluster) => {
    const chargers = manyEntities(cluster, charger, {
      shards: 6,
      index: {
        fields: ({ log }) => ({ tenant: latest(log).tenant, amps: latest(log).amps }),
        lists: [['tenant'], ['tenant', 'amps']],
      },
    });
    const raises = callEveryMatch(cluster, chargers, {
      name: 'raise',
      call: 'raise',
      undo: ending.endsWith('without undo') ? undefined : 'restore',
      // Only after ten waves does a child run make more than one.
      waveSize: seed % 5 === 0 ? 1 : Math.min(100, size / 4),
      runs: { shards: 3 },
    });
    return { chargers, raises, run: raises.get('r') };
  });
}

type Sim = Faults<ReturnType<ReturnType<typeof hostWith>>>;
const idOf = (number: number) => `charger-${100_000 + number}`;
const patiently = { timeoutMs: 300_000 };

/** The user of one charger, who keeps the logs of its deleted lives. */
class Owner {
  readonly lives: Entry[][] = [];
  hasExpired = false;
  exists = false;
  readonly #sim: Sim;
  readonly #id: string;

  constructor(sim: Sim, id: string) {
    this.#sim = sim;
    this.#id = id;
  }

  set(settings: Partial<Settings>): Promise<void> {
    this.exists = true;
    return this.#sim.call((app, key) =>
      reliable(app.chargers.get(this.#id)).ask.set(settings, { key, ...patiently }),
    );
  }

  async change(): Promise<void> {
    const { random, call, until } = this.#sim;
    const id = this.#id;
    if (!this.exists || random.chance(0.6))
      return this.set(random.pick([{ tenant: 'acme' }, { tenant: 'other' }, { amps: 10 }, { amps: 30 }]));
    this.exists = false;
    if (random.chance(0.8))
      return void this.lives.push(
        await call((app, key) => reliable(app.chargers.get(id)).ask.erase(undefined, { key, ...patiently })),
      );
    this.hasExpired = true;
    await call((app, key) => reliable(app.chargers.get(id)).ask.expire(100, { key, ...patiently }));
    await until(async () => !(await call((app) => app.chargers.exists(id))));
  }

  /** Replays the charger's logs, and returns their entries. */
  async check(isComplete: boolean, isUndone: boolean): Promise<Entry[]> {
    const [{ call }, id] = [this.#sim, this.#id];
    expect(await call((app) => app.chargers.exists(id)), `${id} exists`).toBe(this.exists);
    const last = await call((app) => app.chargers.get(id).ask.log(undefined, patiently));
    const entries = [...this.lives, last].flat();
    const story = `${id}: ${JSON.stringify([...this.lives, last])}`;
    expect(entries.flatMap(({ by }) => (by === 'owner' ? [] : by)).join(), story).toMatch(
      isUndone ? /^(call(,undo)?)?$/ : /^(call)?$/,
    );
    for (const log of [...this.lives, last]) {
      const [called = -1, undone = -1] = ['call', 'undo'].map((name) =>
        log.findIndex(({ by }) => by === name),
      );
      if (called < 0) continue;
      const before = latest(log.slice(0, called));
      const isUnchanged = ({ tenant, amps }: Settings) => tenant === 'acme' && amps === before.amps + 1;
      expect(called > 0 && isMatch(before), `matched at its call: ${story}`).toBe(true);
      if (undone >= 0) {
        expect(isUnchanged(latest(log.slice(0, undone))), `unchanged at its undo: ${story}`).toBe(true);
        expect(log[undone]?.amps, story).toBe(before.amps);
      } else if (isUndone && log === last)
        expect(log.slice(called).every(isUnchanged), `not undone: ${story}`).toBe(false);
    }
    if (isComplete && !this.hasExpired && this.lives.length === 0 && last.every(isMatch))
      expect(
        last.map(({ by }) => by),
        story,
      ).toContain('call');
    return entries;
  }
}

/** Waits for the work as an operator does, who fixes the bug and retries the runs once one is stuck. */
async function supervise<T>({ until, call }: Sim, fix: () => void, work: Promise<T>): Promise<T> {
  let hasEnded = false;
  const retrying = until(async () => {
    for (const { id } of (await call((app) => app.raises.find({ where: { state: 'stuck' } }))).items) {
      fix();
      await call((app) => app.raises.get(id).retry(patiently));
    }
    return hasEnded;
  }, 3_000);
  return (await Promise.all([work.finally(() => (hasEnded = true)), retrying]))[0];
}

export function checkBulkCall(scenario: Scenario): Promise<void> {
  const { seed, size, ending } = scenario;
  const failures = new RandomStream(seed).fork('failures');
  let broken = failures.pick(['call', 'undo', '', '', '', '']);
  const fails: Bug = (id, by) => (by === broken && id === idOf(3)) || failures.chance(2 / size);
  const options = { seed, host: hostWith(scenario, fails, false), expectedErrors: [/planted failure/] };
  const spanMs = 6_000 + size * 10;

  return withFaults(options, async (sim) => {
    const { random, call, sleep, until } = sim;
    const owners = Array.from({ length: size }, (_, number) => new Owner(sim, idOf(number)));
    await inBatches(owners, (owner, at) => owner.set({ amps: at % 8 === 5 ? 30 : 2 * random.below(5) }));
    await call((app) => app.run.start({ where }, patiently));
    const status = () => call((app) => app.run.status(patiently));
    const undo = (): Promise<{ called: number }> =>
      call((app) => app.raises.undo('r')).catch((error: { code?: string }) => {
        expect(error).toMatchObject({ code: 'WORKFLOW_STUCK' });
        return sleep(3_000).then(undo);
      });
    const isUndone = ['undo', 'cancel', 'refuse'].includes(ending);

    async function end() {
      if (ending.startsWith('cancel')) {
        await sleep(random.below(spanMs));
        await call((app) => app.run.cancel('test', patiently));
      }
      await until(async () => ['done', 'cancelled'].includes((await status()).state));
      return isUndone ? Promise.all([undo(), undo()]) : [];
    }
    async function disrupt() {
      await sim.disrupt(2, spanMs / 2);
      if (random.chance(0.3)) await sim.deploy(hostWith(scenario, fails, true));
    }
    async function use(owner: Owner) {
      for (const pauseMs of [spanMs / 3, spanMs / 3, spanMs * 3]) {
        await sleep(random.below(pauseMs));
        await owner.change();
      }
    }
    const users = owners.filter((_, at) => at % (size > 100 ? 20 : 2) === 0).map(use);
    const [undos] = await Promise.all([supervise(sim, () => (broken = ''), end()), disrupt(), ...users]);

    const { state, result } = await status();
    if (!ending.startsWith('cancel')) expect(state).toBe(ending === 'refuse' ? 'cancelled' : 'done');
    const entries = (await inBatches(owners, (owner) => owner.check(state === 'done', isUndone))).flat();
    const expectCount = (name: Entry['by'], reported: number) => {
      const logged = entries.filter(({ by }) => by === name).length;
      expect(reported, name).toBeGreaterThanOrEqual(logged);
      // An expired charger takes its log with it.
      expect(reported, name).toBeLessThanOrEqual(logged + owners.filter((one) => one.hasExpired).length);
    };
    if (result !== undefined) expectCount('call', result.called);
    for (const { called } of undos) expectCount('undo', called);
  });
}

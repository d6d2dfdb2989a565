// Checks a total against a model through moves, resets, deletions, restores, rejected writes, crashes and rollbacks.
//
// Each meter keeps the truth in its own state: `own` has the Wh that it has added to each tenant. So a write that fails
// takes its truth back too. A deletion or a restore first moves that truth to the model, where it never rewinds.
import { type ClusterManager, defineApp } from '@actor/cluster';
import { ActorError, ask, durable, live, protocol, reliable, type StateStoreFactory } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { sleepOn, type TestCluster, testCluster } from '@actor/testkit';
import { expect } from 'vitest';
import { callEveryMatch, manyEntities, total } from '../src/index.ts';
import { exportEntity, exportLines } from './restore.ts';

type ResetOn = 'zero' | 'decrease';
interface State {
  tenant: string;
  wh: number;
  own: Record<string, number>;
  /** The Wh of the meter's whole life. */
  lifeWh: number;
  /** The `lifeWh` that a restored meter must exceed. */
  mark: number | 'unknown' | undefined;
  blob: string;
}
type Change = {
  tenant?: string;
  add?: number;
  reset?: boolean;
  fail?: boolean;
  big?: boolean;
  isUnseen?: boolean;
};

function change(
  { state }: { state: State },
  { tenant = state.tenant, add = 0, reset, ...flags }: Change,
): void {
  const [whBefore, { mark }] = [state.wh, state];
  const added = reset || state.wh + add <= 0 ? 0 : add;
  Object.assign(state, { tenant, wh: reset ? 0 : state.wh + added, lifeWh: state.lifeWh + added });
  const counted = mark === undefined ? added : mark === 'unknown' ? 0 : Math.max(0, state.lifeWh - mark);
  if (tenant !== '') state.own[tenant] = (state.own[tenant] ?? 0) + counted;
  if (mark === 'unknown' ? state.wh !== whBefore && !flags.isUnseen : state.lifeWh >= (mark ?? 0))
    state.mark = undefined;
  if (flags.fail) throw new Error('planted');
  if (flags.big) state.blob = 'x'.repeat(1_100_000);
}

const Meter = protocol('meter', {
  change: ask<Change>(),
  slow: ask<Change>(),
  setTruth: ask<Partial<State>>(),
  endsIn: ask<number>(),
  read: ask<void, State>(),
});
const meter = durable(Meter, {
  state: (): State => ({ tenant: '', wh: 0, own: {}, lifeWh: 0, mark: undefined, blob: '' }),
  on: {
    change,
    slow: async (ctx, one) => change(ctx, one),
    setTruth: ({ state }, truth) => void Object.assign(state, truth),
    endsIn: (ctx, ms) => ctx.deleteAfter(ms),
    read: ({ state }) => state,
  },
});

type Outage = { isDown: boolean; failingWrites: number };

function hostWith(resetOn: ResetOn | undefined, outage: Outage) {
  const app = defineApp((cluster) => {
    const usage = total('usage', meter, {
      by: ({ tenant }) => tenant,
      current: { now: ({ wh }) => wh },
      cumulative: { wh: ({ wh }) => wh },
      resetOn: resetOn ?? 'zero',
    });
    const totals = (resetOn === undefined ? {} : { usage }) as { usage: typeof usage };
    const meters = manyEntities(cluster, meter, { totals, shards: 4 });
    const recounts = callEveryMatch(cluster, meters, {
      name: 'recount',
      call: 'recount',
      runs: { shards: 1 },
    });
    return { cluster, meters, recounts };
  });
  return (cluster: ClusterManager, createStore: StateStoreFactory) =>
    app(cluster, (context) => {
      const store = createStore(context);
      const failing =
        (name: 'load' | 'save' | 'append') =>
        async (...given: unknown[]): Promise<never> => {
          await sleepOn(cluster, 5);
          if (outage.isDown || (name !== 'load' && outage.failingWrites > 0 && outage.failingWrites--))
            throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'down', { outcome: 'none' });
          return Reflect.apply(store[name], store, given) as never;
        };
      return { ...store, load: failing('load'), save: failing('save'), append: failing('append') };
    });
}
type Sim = TestCluster<ReturnType<ReturnType<typeof hostWith>>>;

const [tenants, ids] = [
  ['a', 'b', 'c'],
  ['m0', 'm1', 'm2', 'm3'],
];
const call = { timeoutMs: 300_000 };

class RestoreModel {
  readonly #sim: Sim;
  readonly #random: RandomStream;
  readonly #resetOn: ResetOn;
  readonly #outage: Outage;
  /** The Wh of each tenant that no meter's `own` has. */
  readonly #banked = new Map<string, number>();
  /** Changes when a meter is deleted, or restored to an unknown count. */
  readonly #lives = new Map(ids.map((id) => [id, {}]));
  readonly #restores: (() => Promise<void>)[] = [];
  readonly #log: string[] = [];

  constructor(sim: Sim, random: RandomStream, resetOn: ResetOn, outage: Outage) {
    [this.#sim, this.#random, this.#resetOn, this.#outage] = [sim, random, resetOn, outage];
  }

  async step(nodes: number): Promise<void> {
    const [sim, random] = [this.#sim, this.#random];
    const [id, tenant] = [random.pick(ids), random.pick(tenants)];
    const operations = {
      change: () => this.#change(id),
      burst: () => this.#burst(id, random.pick(['plain', 'plain', 'reject', 'big', 'outage'] as const)),
      wait: () => sim.sleep(random.below(70_000)),
      delete: () => this.#delete(id, random.chance(0.5)),
      export: () => this.#export(id),
      restore: () => this.#restores.length > 0 && random.pick(this.#restores)(),
      crash: () => sim.crash(nodes > 1 && random.chance(0.5) ? `node-${1 + random.below(nodes)}` : undefined),
      skip: () => sim.sleep(61_000).then(() => sim.skip(100 * 86_400_000)),
      check: () => this.check(),
      racing: () => this.#raceRecount(),
      group: () => this.#exportGroup(tenant),
      erase: () => this.#deleteGroup(tenant),
      correct: () => this.#correct(tenant, random.below(200) - 100),
      rollback: () => this.#rollBack(id),
    };
    const common = ['change', 'change', 'change', 'change', 'change', 'change', 'burst', 'burst', 'delete'];
    const name = random.pick([...Object.keys(operations), ...common, 'export', 'restore', 'restore']);
    this.#log.push(`\n${name} ${id} ${tenant}`);
    await operations[name as keyof typeof operations]();
  }

  async check(): Promise<void> {
    await this.#sim.sleep(90_000);
    const meters = await Promise.all(ids.map((id) => this.#meter(id).read(undefined, call)));
    for (const tenant of tenants) {
      const members = meters.filter((one) => one.tenant === tenant);
      const totals = await live(this.#sim.app.meters.totals.usage.get(tenant)).totals().get();
      expect(totals, `${tenant} after ${this.#log.join(' ')}`).toEqual({
        count: members.length,
        now: members.reduce((sum, { wh }) => sum + wh, 0),
        wh: meters.reduce((sum, { own }) => sum + (own[tenant] ?? 0), this.#banked.get(tenant) ?? 0),
      });
    }
  }

  #meter(id: string) {
    return reliable(this.#sim.app.meters.get(id)).ask;
  }

  #someChange(): Change {
    const random = this.#random;
    const [tenant, add] = [random.pick(tenants), 1 + random.below(99)];
    const fall = { add: this.#resetOn === 'zero' ? -random.below(30) : 1 };
    const others = [
      { tenant: '' },
      { reset: true },
      { reset: true, tenant },
      fall,
      { add, tenant, fail: true },
    ];
    const one = random.pick<Change>([
      { add },
      { add },
      { add },
      { tenant },
      { tenant },
      { tenant, add },
      ...others,
    ]);
    this.#log.push(JSON.stringify(one));
    return one;
  }

  async #change(id: string): Promise<void> {
    const one = this.#someChange();
    const sent = this.#meter(id)[this.#random.pick(['change', 'change', 'slow'] as const)](one, call);
    if (one.fail) await expect(sent).rejects.toThrow(/planted/);
    else await sent;
  }

  async #burst(id: string, kind: 'plain' | 'reject' | 'big' | 'outage'): Promise<void> {
    const [sim, random, outage] = [this.#sim, this.#random, this.#outage];
    const [first, ...others] = Array.from({ length: 2 + random.below(4) }, () => this.#someChange());
    if (kind === 'big') random.pick([first!, ...others]).big = true;
    const send = (one: Change) =>
      sim.app.meters
        .get(id)
        .ask.change(one)
        .catch(() => {});
    await this.#meter(id).read(undefined, call);
    outage.isDown = kind === 'outage';
    const calls = [send(first!)];
    await sim.sleep(random.below(8));
    if (kind === 'reject') outage.failingWrites = 1 + random.below(2);
    calls.push(...others.map(send));
    if (kind === 'outage') await sim.sleep(1 + random.below(20_000));
    outage.isDown = false;
    await Promise.all(calls);
    await sim.sleep(100);
    outage.failingWrites = 0;
  }

  async #bank(id: string): Promise<State> {
    const state = await this.#meter(id).read(undefined, call);
    for (const [tenant, wh] of Object.entries(state.own)) this.#add(tenant, wh);
    return state;
  }

  #add(tenant: string, wh: number): void {
    this.#banked.set(tenant, (this.#banked.get(tenant) ?? 0) + wh);
  }

  async #delete(id: string, expires: boolean): Promise<void> {
    await this.#bank(id);
    await (expires ? this.#meter(id).endsIn(200, call) : this.#sim.app.meters.delete(id, call));
    do await this.#sim.sleep(200);
    while (await this.#sim.app.meters.exists(id));
    this.#lives.set(id, {});
  }

  async #export(id: string): Promise<void> {
    const { lifeWh, wh } = await this.#meter(id).read(undefined, call);
    if (wh === 0) return;
    const hasLedger = /totals-ledgers/.test(String(await exportLines(this.#sim.app.cluster, 'meter', id)));
    const [life, name] = [hasLedger ? this.#lives.get(id) : {}, `${id}#${this.#restores.length}`];
    const restore = await exportEntity(this.#sim.app.cluster, 'meter', id);
    this.#log.push(name);
    this.#restores.push(async () => {
      this.#log.push(name);
      const stored = await this.#bank(id);
      await restore(this.#sim.app.cluster);
      const isKnown = life === this.#lives.get(id);
      if (!isKnown) this.#lives.set(id, {});
      const mark = isKnown ? (stored.mark ?? stored.lifeWh) : 'unknown';
      // Without a message, the restored meter must report by itself.
      await this.#sim.sleep(this.#random.pick([0, 5_000]));
      await this.#meter(id).setTruth(
        { own: {}, mark: mark === 'unknown' || mark > lifeWh ? mark : undefined },
        call,
      );
    });
  }

  async #exportGroup(tenant: string): Promise<void> {
    if (!(await this.#sim.app.meters.totals.usage.exists(tenant))) return;
    const restore = await exportEntity(this.#sim.app.cluster, 'usage', tenant);
    this.#restores.push(() => expect(restore(this.#sim.app.cluster)).rejects.toThrow(/never rewinds/));
  }

  /** Deletes a group at once, while its meters leave it or stay, and their reports are on their way. */
  async #deleteGroup(tenant: string): Promise<void> {
    for (const id of ids) {
      if ((await this.#bank(id)).tenant === tenant && this.#random.chance(0.5))
        await this.#meter(id).change({ tenant: '' }, call);
      await this.#meter(id).setTruth({ own: {} }, call);
    }
    const { meters } = this.#sim.app;
    await meters.totals.usage.delete(tenant, call);
    this.#banked.delete(tenant);
    // A meter that has stayed counts again from its next report.
    for (const id of ids) await reliable(meters.get(id).as(meters.protocol)).ask.recount(undefined, call);
  }

  async #correct(tenant: string, wh: number): Promise<void> {
    await reliable(this.#sim.app.meters.totals.usage.get(tenant)).ask.correct(
      { add: { wh }, reason: 'test' },
      call,
    );
    this.#add(tenant, wh);
  }

  async #raceRecount(): Promise<void> {
    const recount = this.#sim.app.recounts.get('r').run({ where: {} }, { replace: true, timeoutMs: 3e6 });
    for (let left = 8; left > 0; left--) {
      await this.#change(this.#random.pick(ids));
      await this.#sim.sleep(this.#random.below(30));
    }
    await recount;
  }

  async #rollBack(deleted: string): Promise<void> {
    const [sim, random] = [this.#sim, this.#random];
    const hasReported = random.chance(0.5);
    if (hasReported) await sim.sleep(62_000);
    await sim.deploy(hostWith(undefined, this.#outage));
    if (hasReported) await this.#delete(deleted, false);
    for (let left = 3; left > 0; left--)
      await this.#meter(random.pick(ids)).change({ add: 1 + random.below(50), isUnseen: true }, call);
    await sim.sleep(random.pick([0, 70_000]));
    await sim.deploy(hostWith(this.#resetOn, this.#outage));
    if (random.chance(0.5)) await this.check();
  }
}

/** Each tenth seed has three nodes. */
export function checkRestores(seed: number, steps = 60): Promise<void> {
  const [resetOn, nodes] = [seed % 2 === 0 ? 'zero' : 'decrease', seed % 10 === 9 ? 3 : 1] as const;
  const outage = { isDown: false, failingWrites: 0 };
  const size = nodes > 1 ? { nodes } : { standalone: true };
  const options = { ...size, seed, timeoutMs: 1e10, expectedErrors: [/planted|down|valueMaxBytes/] };
  return testCluster({ ...options, host: hostWith(resetOn, outage) }, async (sim) => {
    const model = new RestoreModel(sim, new RandomStream(seed), resetOn, outage);
    for (let step = 0; step < steps; step++) await model.step(nodes);
    await model.check();
  });
}

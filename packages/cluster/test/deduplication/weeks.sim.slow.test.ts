// A model of keys over three weeks. Three nodes get new keys and repeats of all ages while they crash, restart with other
// options or wrong clocks, upgrade the cluster and delete entities. The clocks jump together between the rounds.

import {
  ask,
  durable,
  isActorError,
  memoryStateStore,
  protocol,
  refuse,
  reliable,
  type StateStore,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { ShardTable } from '../../src/clustering/ownership/shard-table.ts';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

const dayMs = 86_400_000;
const clockPollMs = 10_000;
const roundCount = 36;
const names = ['a', 'b', 'c'];
/** The handlers leave the state of `stateless` unchanged, and `busy` gets over 1,000 keys. Only items know their keys. */
const ids = ['stateless', 'busy', 'x', 'y', 'z'];
const everything = { from: Uint8Array.of(0), to: new Uint8Array(60).fill(0xff) };

type Kind = 'small' | 'large' | 'refused' | 'tell' | 'closes';
interface Request {
  readonly key: string;
  readonly kind: Kind;
  readonly isChanged?: boolean;
}

/** A call whose first outcome is known. */
interface Known extends Request {
  readonly id: string;
  readonly sentMs: number;
  readonly outcome: string;
  readonly runs: number;
  /** The deletions of the entity that had ended before the call. Any other may have erased its reply. */
  readonly deletions: number;
}

const Till = protocol('till', {
  add: ask<Request, string, { no: { reply: string } }>(),
  note: tell<Request>(),
});

class Weeks {
  readonly world: World;
  readonly random;
  readonly #store: StateStoreFactory;
  readonly #nodes = new Map<string, ReturnType<Weeks['createNode']>>();
  readonly #runs = new Map<string, number>();
  readonly #deletions = new Map(ids.map((id) => [id, { begun: 0, ended: 0 }]));
  #known: Known[] = [];
  readonly #clockErrorsMs = new Map<string, number>();
  #skippedMs = 0;
  #keyCount = 0;
  lastStore: StateStore | undefined;
  oldestRepeatMs = 0;

  constructor(seed: number) {
    this.world = new World(seed);
    this.random = this.world.simulation.random('weeks');
    const shared = Object.assign(memoryStateStore()(), { scope: 'cluster', stop: () => Promise.resolve() });
    // The logs of the test's nodes have small segments, which limit an entry.
    const replicated = replicatedState({ valueMaxBytes: 12_000 });
    this.#store = (context) => (this.lastStore = seed % 2 === 0 ? shared : replicated(context));
  }

  createNode(name: string, clockErrorMs: number) {
    const config = this.world.withRaft(name);
    const cluster = this.world.make(name, config);
    const { runtime } = this.world.seat(name);
    runtime.skip(this.#skippedMs);
    runtime.jump(clockErrorMs);
    this.#clockErrorsMs.set(name, clockErrorMs);
    const count = ({ key }: Request): number => {
      this.#runs.set(key, (this.#runs.get(key) ?? 0) + 1);
      return this.#runs.get(key) ?? 0;
    };
    const till = durable(Till, {
      state: () => ({ count: 0 }),
      on: {
        add(ctx, request) {
          const reply = `secret of run ${count(request)}`;
          if (request.kind === 'refused') throw refuse(Till, 'no', { reply });
          if (request.kind === 'closes') ctx.delete();
          else if (ctx.entityId !== 'stateless') ctx.state.count += 1;
          return request.kind === 'large' ? reply.padEnd(300) : reply;
        },
        note(ctx, request) {
          count(request);
          if (ctx.entityId !== 'stateless') ctx.state.count += 1;
        },
      },
    });
    const deduplicateForMs = this.random.pick([undefined, undefined, 9 * dayMs]);
    const options = { store: this.#store, shards: 4, passivateAfterMs: 3_000, deduplicateForMs };
    return { cluster, tills: cluster.entities(till, options) };
  }

  start(name: string, clockErrorMs = 0): Promise<unknown> {
    const node = this.createNode(name, clockErrorMs);
    this.#nodes.set(name, node);
    return node.cluster.start();
  }

  async skip(ms: number): Promise<void> {
    this.#skippedMs += ms;
    for (const name of names) this.world.seat(name).runtime.skip(ms);
    const waitMs = this.random.pick([500, 8_000]);
    // A node whose clock is behind dates its keys by its peers' clocks, and would have polled those in the skipped time.
    const isBehind = [...this.#clockErrorsMs.values()].some((errorMs) => errorMs < 0);
    await this.world.simulation.advance(isBehind ? clockPollMs + waitMs : waitMs);
  }

  async delete(via: string, id: string): Promise<void> {
    const { tills } = this.#nodes.get(via) ?? expect.unreachable();
    await this.#asDeletion(id, tills.delete(id));
  }

  #asDeletion<T>(id: string, call: Promise<T>): Promise<T> {
    this.#deletionsOf(id).begun += 1;
    return call.finally(() => (this.#deletionsOf(id).ended += 1));
  }

  #deletionsOf(id: string): { begun: number; ended: number } {
    return this.#deletions.get(id) ?? expect.unreachable();
  }

  async #send(via: string, id: string, request: Request): Promise<string> {
    const till = reliable((this.#nodes.get(via) ?? expect.unreachable()).tills.get(id));
    const options = { key: request.key, timeoutMs: 120_000 };
    try {
      if (request.kind !== 'tell') return await till.ask.add(request, options);
      return await till.tell.note(request, options).then(() => 'told');
    } catch (error) {
      if (!isActorError(error)) throw error;
      return error.code === 'ACTOR_REFUSED' ? JSON.stringify(error.details) : error.code;
    }
  }

  async call(via: string, id: string, kind: Kind): Promise<void> {
    const request = { key: `key ${(this.#keyCount += 1)}`, kind };
    const [sentMs, deletions] = [this.#skippedMs, this.#deletionsOf(id).ended];
    const sent = this.#send(via, id, request);
    const outcome = await (kind === 'closes' ? this.#asDeletion(id, sent) : sent);
    // A deletion may erase the reply before a retry gets it.
    const mayBeErased = deletions !== this.#deletionsOf(id).begun;
    expect(outcome).toMatch(mayBeErased ? /secret|told|ACTOR_REPLY_EXPIRED/ : /secret|told/);
    this.#known.push({ ...request, id, sentMs, outcome, deletions, runs: this.#runs.get(request.key) ?? 0 });
  }

  async flood(via: string): Promise<void> {
    const known = [...this.#known];
    for (let wave = 0; wave < 11; wave += 1)
      await Promise.all(Array.from({ length: 100 }, () => this.call(via, 'busy', 'tell')));
    this.#known = known;
  }

  /** Repeats a call of the last seven days, now and then with another payload. */
  async repeat(via: string): Promise<void> {
    this.#known = this.#known.filter(({ sentMs }) => this.#skippedMs - sentMs < 6.9 * dayMs);
    if (this.#known.length === 0) return;
    const first = this.random.pick(this.#known);
    const { id, key, kind, sentMs } = first;
    const isChanged = this.random.chance(0.2);
    const outcome = await this.#send(via, id, { key, kind, ...(isChanged && { isChanged }) });
    const ageMs = this.#skippedMs - sentMs;
    const allowed = [isChanged ? 'ACTOR_KEY_REUSED' : first.outcome];
    if (first.deletions !== this.#deletionsOf(id).begun)
      allowed.push(kind === 'tell' ? 'told' : 'ACTOR_REPLY_EXPIRED');
    if (kind !== 'tell' && ageMs > 0.9 * dayMs && !isChanged) allowed.push('ACTOR_REPLY_EXPIRED');
    const what = `${JSON.stringify(first)} after ${ageMs / dayMs} days`;
    expect(this.#runs.get(key), what).toBe(first.runs);
    expect(allowed, what).toContain(outcome);
    this.oldestRepeatMs = Math.max(this.oldestRepeatMs, ageMs);
  }

  /** Sends calls and repeats through some nodes, spread over a second. */
  async traffic(via: readonly string[]): Promise<void> {
    const { random, world } = this;
    const kinds = ['small', 'small', 'large', 'large', 'refused', 'tell', 'tell'] as const;
    const act = (name: string): Promise<void> => {
      // A deletion is not retried, so a crash can fail it.
      if (random.chance(0.015)) return this.delete(name, random.pick(ids.slice(2))).catch(() => {});
      if (random.chance(0.015)) return this.call(name, random.pick(ids.slice(2)), 'closes');
      return random.chance(0.3) ? this.call(name, random.pick(ids), random.pick(kinds)) : this.repeat(name);
    };
    const wait = (): Promise<void> =>
      new Promise((resolve) => world.simulation.after(random.pick([0, random.between(0, 1_000)]), resolve));
    await Promise.all(Array.from({ length: 30 }, () => wait().then(() => act(random.pick(via)))));
  }

  async items(): Promise<readonly string[]> {
    const items = this.lastStore?.items ?? expect.unreachable();
    const page = await this.world.simulation.settle(items.range(everything, { limit: 1_000, maxBytes: 1e6 }));
    return page.items.map(({ value }) => Buffer.from(value).toString('latin1'));
  }
}

afterEach(() => void vi.restoreAllMocks());

test.each(seeds({ first: 1, count: 40, always: 2 }))(
  'no repeat of the last seven days runs again, and no key stays for ever (seed %d)',
  async (seed) => {
    // A cluster that isn't new starts at the previous release's version.
    vi.spyOn(ShardTable.prototype, 'isNew', 'get').mockReturnValue(false);
    const weeks = new Weeks(seed);
    const { world, random } = weeks;
    const { simulation } = world;
    const settle = (...work: Promise<unknown>[]) =>
      simulation.settle(Promise.all(work), { withinMs: 600_000 });
    await settle(...names.map((name) => weeks.start(name)));
    await simulation.advance(10_000);
    expect(world.node('a').hasVersion(9)).toBe(false);
    const upgradeRound = 4 + random.below(16);
    const restart = async (name: string): Promise<void> => {
      await new Promise<void>((resolve) => simulation.after(random.between(0, 30), resolve));
      if (random.chance(0.5)) await world.node(name).stop();
      world.crash(name);
      // Only one clock is wrong, so the other nodes outvote it.
      await weeks.start(name, name === 'c' ? random.pick([0, -20 * dayMs, 20 * dayMs]) : 0);
    };
    for (let round = 0; round < roundCount; round += 1) {
      const victim = round !== upgradeRound && random.chance(0.4) ? random.pick(names) : undefined;
      const others = names.filter((name) => name !== victim);
      const work = [weeks.traffic(others)];
      if (victim !== undefined) work.push(restart(victim));
      await settle(...work, round === upgradeRound ? world.node('a').upgrade() : Promise.resolve());
      await world.agree('abc');
      if (round === upgradeRound - 2 || round === upgradeRound + 4) await settle(weeks.flood('a'));
      await weeks.skip(random.between(0, 1.2 * dayMs));
    }
    expect(weeks.oldestRepeatMs).toBeGreaterThan(6 * dayMs);

    for (const id of ids) await settle(weeks.delete('a', id));
    await simulation.advance(30_000);
    expect((await weeks.items()).filter((value) => value.includes('secret'))).toEqual([]);
    // A node whose clock is behind runs its cleanups late, and one that is ahead stores its keys for longer.
    await weeks.skip(60 * dayMs);
    await simulation.advance(60_000);
    // The directory of windows remains.
    expect(await weeks.items()).toHaveLength(1);
    expect(await simulation.settle(weeks.lastStore?.queue?.heads('', 100) ?? expect.unreachable())).toEqual(
      [],
    );
    await world.stop();
  },
);

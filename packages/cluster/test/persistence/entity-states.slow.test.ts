import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  actor,
  ActorError,
  type ActorRef,
  ask,
  durable,
  memoryStateStore,
  protocol,
  tell,
} from '@actor/core';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { type ClusterManager, replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const ids = Array.from({ length: 20 }, (_, number) => `user-${number}`);
const { settle } = simulatedTime(() => world.simulation);

const Account = protocol('account', {
  deposit: ask<number, number>(),
  rename: ask<string, void>(),
  read: ask<void, { balance: number; name: string; epoch: number | undefined }>(),
});
type AccountEvent = { readonly deposited: number } | { readonly name: string };
/** An account whose first event is stored as a snapshot, and whose later events are appended. */
const account = durable(Account, {
  state: () => ({ balance: 0, name: '' }),
  apply(state, event: AccountEvent) {
    if ('name' in event) state.name = event.name;
    else state.balance += event.deposited;
  },
  on: {
    deposit(ctx, deposited) {
      ctx.record({ deposited });
      return ctx.state.balance;
    },
    rename: (ctx, name) => ctx.record({ name }),
    read: ({ state, epoch }) => ({ ...state, epoch }),
  },
});

describe('the state of an entity', () => {
  test('a replicated state survives the crash of its node without a database', async () => {
    const names = 'abc';
    const nodes = await world.of(
      names,
      {},
      Object.fromEntries([...names].map((name) => [name, world.withRaft(name)])),
    );
    // The third node hosts no entities, but replicates the states like the others.
    const [a, b, c] = nodes as readonly [ClusterManager, ClusterManager, ClusterManager];
    for (const node of [a, b]) node.entities(account, { shards: 8, store: replicatedState() });
    await world.simulation.advance(3_000);
    const accounts = ids.map((id) => c.entities(Account).get(id));
    for (const one of accounts) {
      await settle(one.ask.deposit(5));
      await settle(one.ask.rename('Ada'));
      expect(await settle(one.ask.deposit(2))).toBe(7);
    }
    world.crash('a');
    await world.simulation.advance(8_000);
    for (const one of accounts)
      expect(await settle(one.ask.read())).toMatchObject({ balance: 7, name: 'Ada' });
    expect(await settle(c.entities(Account).get('user-0').ask.deposit(1))).toBe(8);
  });

  /** Returns a store whose first `write` of the key is applied, but fails with an unknown outcome. */
  function storeWithLostReply(write: 'save' | 'append', key: string) {
    const store = Object.assign(memoryStateStore()(), { lostReplies: 0 });
    const keep = store[write].bind(store) as (key: string, ...rest: unknown[]) => Promise<void>;
    store[write] = async (written: string, ...rest: unknown[]) => {
      await keep(written, ...rest);
      if (written !== key || store.lostReplies > 0) return;
      store.lostReplies += 1;
      throw new ActorError('ACTOR_NO_QUORUM', 'No quorum replied.', { outcome: 'unknown' });
    };
    return store;
  }

  test('a save with an unknown outcome is retried until it is confirmed', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    const store = storeWithLostReply('save', 'account/user-1');
    const one = node.entities(account, { store: () => store, stateLoss: 'accepted' }).get('user-1');
    await settle(one.ask.rename('Ada'));
    expect((await settle(one.ask.read())).name).toBe('Ada');
    await settle(one.ask.rename('Ben'));
    expect((await settle(one.ask.read())).name).toBe('Ben');
    expect(store.lostReplies).toBe(1);
  });

  test('a state is restored with its refs', async () => {
    const Member = protocol('member', { hello: ask<void, string>() });
    const Clubs = protocol('club', {
      join: ask<ActorRef<typeof Member>, void>(),
      greet: ask<void, number>(),
    });
    const club = durable(Clubs, {
      state: () => ({ members: [] as ActorRef<typeof Member>[] }),
      on: {
        join(ctx, member) {
          ctx.state.members.push(member);
          ctx.stop();
        },
        async greet({ state: { members } }) {
          for (const member of members) await member.ask.hello();
          return members.length;
        },
      },
    });
    const node = await world.start('a', { joinAddresses: [] });
    let greeted = 0;
    const member = actor(Member, { on: { hello: () => `hello ${(greeted += 1)}` } });
    const clubs = node.entities(club, { store: memoryStateStore(), stateLoss: 'accepted' });
    for (const name of ['ada', 'ben'])
      await settle(clubs.get('chess').ask.join(node.registerActor(member, { name })));
    expect(await settle(clubs.get('chess').ask.greet())).toBe(2);
    expect(greeted).toBe(2);
  });

  test('an entity starts even if the store’s reply is lost when the entity is added to the list of entities to reactivate', async () => {
    const node = await world.start('a', { joinAddresses: [] });
    const store = storeWithLostReply('append', 'account:0');
    const accounts = node.entities(account, {
      shards: 1,
      store: () => store,
      stateLoss: 'accepted',
      remember: true,
    });
    for (const id of ids) expect((await settle(accounts.get(id).ask.read())).balance).toBe(0);
    expect(store.lostReplies).toBe(1);
  });

  test('a remembered entity is reactivated without a message after its node crashes', async () => {
    const activations: string[] = [];
    const Watchman = protocol('watchman', { hello: ask<void, void>(), rest: tell<void>() });
    const watchman = durable(Watchman, {
      on: { hello() {}, rest: (ctx) => ctx.stop() },
      onStart: (ctx) => void activations.push(ctx.entityId),
    });
    const nodes = await world.of(
      'abc',
      {},
      { a: world.withRaft('a'), b: world.withRaft('b'), c: world.withRaft('c') },
    );
    for (const node of nodes)
      node.entities(watchman, { shards: 4, store: replicatedState(), remember: true });
    await world.simulation.advance(3_000);
    const [, b] = nodes as readonly [ClusterManager, ClusterManager];
    for (const id of ids) await settle(b.entities(Watchman).get(id).ask.hello());
    b.entities(Watchman).get('user-0').tell.rest();
    await world.simulation.advance(1_000);
    activations.length = 0;
    world.crash('a');
    await world.simulation.advance(10_000);
    expect(activations.length).toBeGreaterThan(0);
    expect(activations).not.toContain('user-0');
    expect(new Set(activations).size).toBe(activations.length);
  });
});

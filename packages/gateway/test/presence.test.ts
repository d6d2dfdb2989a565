// Tests presence lists with real clients, gateways and nodes in virtual time.
import { ClusterManager } from '@actor/cluster';
import { live as liveInPage } from '@actor/client/live';
import { type Presence, presence } from '@actor/client/presence';
import { actor, live, presenceProtocol, withHeaders, withProfile } from '@actor/core';
import { basicConsensus } from '@actor/core/plugin';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';
import { type Access, presenceEntity, type PresenceOptions } from '../src/index.ts';
import { record } from './list-world.ts';
import type { Room } from './room.ts';
import { collectStream, World } from './world.ts';

const People = presenceProtocol('people', z.object({ doing: z.string() }));

async function start(names = 'a', options: PresenceOptions = {}, hosting = {}, gateway = {}) {
  const world = new World(gateway);
  const { definition } = presenceEntity(People, options);
  /** Stops the list that has started last, so that its next message starts it again. */
  let stopList = (): void => {};
  const list = actor(People, {
    ...definition,
    views: definition.views!,
    onStart(ctx) {
      stopList = () => ctx.stop();
      return definition.onStart?.(ctx);
    },
  });
  const startNode = async (name: string): Promise<void> => {
    await world.start(name);
    const people = world.node(name).entities(list, hosting);
    const to = async (access: Access) => (await world.allows(access)) === true && people.get(access.key);
    world.internet.gateways.get(name)?.exposures.add(People, { messages: ['join', 'list'], to });
  };
  for (const name of names) await startNode(name);
  await world.pass(1_000);

  /** Opens a tab. `seen` has each distinct list that the tab has shown, such as `ada:idle bob:typing`. */
  async function open(token: string, doing = 'idle', key = 'lobby') {
    const { client } = world.client({ token });
    const ref = client.ref<typeof People>('people', key);
    const people = presence(ref, { doing });
    const seen: string[] = [];
    const leave = people.subscribe(({ value }) => {
      const text = value?.map(({ subject, state }) => `${subject}:${state.doing}`).join(' ');
      if (text !== undefined && text !== seen.at(-1)) seen.push(text);
    });
    await world.pass(300);
    const { wire } = world;
    const set = (next: string) => (people.update({ doing: next }), world.pass(300));
    return { client, ref, people, seen, leave, wire, set, close: () => wire.socket.close(1_001) };
  }
  const lobbyOn = (name: string) => world.node(name).entities(People).get('lobby');
  return { world, open, startNode, lobbyOn, stopList: () => stopList() };
}

test('users see each other and their states, under the subjects that the gateway assigned', async () => {
  const { world, open } = await start();
  const [bob, ada] = [await open('bob'), await open('ada')];
  await open('cy', 'idle', 'another room');
  ada.people.update({ doing: 'typing', subject: 'bob' } as { doing: string });
  await world.pass(300);
  expect(bob.seen.slice(-2)).toEqual(['ada:idle bob:idle', 'ada:typing bob:idle']);
  expect(await world.settle(bob.people.get())).toEqual([
    { subject: 'ada', state: { doing: 'typing' } },
    { subject: 'bob', state: { doing: 'idle' } },
  ]);
  expect([world.errors, world.log]).toEqual([[], []]);
  expectTypeOf(ada.people).toEqualTypeOf<Presence<{ doing: string }>>();
});

test("a user's tabs count once, and a tab's state goes when the tab goes", async () => {
  const { world, open } = await start();
  const [first, second, bob] = [await open('ada', 'one'), await open('ada', 'two'), await open('bob')];
  expect(bob.seen.at(-1)).toBe('ada:two bob:idle');
  await first.set('typing');
  first.close();
  await world.pass(300);
  expect(bob.seen.slice(-2)).toEqual(['ada:typing bob:idle', 'ada:two bob:idle']);
  second.leave();
  await world.pass(1_200);
  expect(bob.seen.at(-1)).toBe('bob:idle');
});

test('a reload keeps the user in the list, and closing the tab removes them within 2 seconds', async () => {
  const { world, open } = await start();
  const [ada, bob] = [await open('ada'), await open('bob')];
  const known = bob.seen.length;
  ada.close();
  await world.pass(700);
  const reloaded = await open('ada');
  await world.pass(5_000);
  expect(bob.seen).toHaveLength(known);
  reloaded.close();
  await world.pass(1_200);
  expect(bob.seen.slice(known)).toEqual(['bob:idle']);
});

test('a tab whose close frame is lost leaves within 2 seconds, and a quick reconnect changes nothing', async () => {
  const { world, open } = await start();
  const [ada, bob] = [await open('ada'), await open('bob')];
  const known = bob.seen.length;
  ada.wire.cut();
  await world.pass(5_000);
  expect([bob.seen.slice(known), world.errors, world.log]).toEqual([[], [], []]);
  const cy = await open('cy');
  world.internet.only = 'nowhere';
  cy.wire.cut();
  await world.pass(1_200);
  expect(bob.seen.slice(known)).toEqual(['ada:idle bob:idle cy:idle', 'ada:idle bob:idle']);
});

test('a tab that closes while its join is being authorized is never listed', async () => {
  const { world, open } = await start();
  const bob = await open('bob');
  let authorize = (): void => {};
  const authorized = new Promise<true>((resolve) => (authorize = () => resolve(true)));
  world.allows = () => authorized;
  const ada = await open('ada');
  world.internet.only = 'nowhere';
  ada.wire.cut();
  await world.pass(100);
  authorize();
  await world.pass(2_000);
  expect(bob.seen.filter((text) => text.includes('ada'))).toEqual([]);
});

test('a user who goes offline is removed, and rejoins with the newest state', async () => {
  const { world, open } = await start();
  const [ada, bob] = [await open('ada'), await open('bob')];
  world.internet.only = 'nowhere';
  ada.wire.cut();
  await ada.set('offline');
  await world.pass(32_000);
  expect([bob.seen.at(-1), ada.people.current.status]).toEqual(['bob:idle', 'stale']);
  world.internet.only = undefined;
  await world.pass(8_000);
  expect([bob.seen.at(-1), ada.people.current.status]).toEqual(['ada:offline bob:idle', 'live']);
});

test.each(['stops', 'crashes'])(
  'the list and the states refill without flicker when each node %s in turn',
  async (how) => {
    const { world, open, startNode, lobbyOn } = await start('abc');
    const tabs = [await open('ada'), await open('ada', 'older'), await open('bob'), await open('cy')];
    await tabs[0]?.set('typing');
    // Several lists make sure that some of them are on the nodes that go.
    const others = [];
    for (const key of 'defghi') others.push([await open('ada', key, key), await open('bob', key, key)]);
    const all = [...tabs, ...others.flat()];
    const before = all.map(({ seen }) => seen.at(-1));
    const known = all.map(({ seen }) => seen.length);
    for (const name of 'bc') {
      if (how === 'stops') await world.settle(world.node(name).stop());
      else world.crash(name);
      await world.pass(30_000);
      await startNode(name);
      await world.pass(15_000);
    }
    const subjectsIn = (text = '') => text.replace(/:\w+/g, '');
    for (const [at, { seen, people }] of all.entries()) {
      expect([seen.at(-1), people.current.status]).toEqual([before[at], 'live']);
      expect(seen.slice(known[at]).filter((text) => subjectsIn(text) !== subjectsIn(before[at]))).toEqual([]);
    }
    expect((await world.settle(live(lobbyOn('a')).list().get())).users).toHaveLength(3);
  },
);

test("after a move, a user's tabs keep their order, and an absent user is shown for refillMs", async () => {
  const { world, open, lobbyOn, stopList } = await start();
  const [older, newer] = [await open('ada', 'older'), await open('ada', 'newer')];
  const [bob, cy] = [await open('bob'), await open('cy')];
  for (const { wire } of [older, cy]) wire.stall();
  stopList();
  await world.pass(2_000);
  older.wire.flow();
  await world.pass(7_000);
  expect(new Set([bob.seen.at(-1), newer.seen.at(-1)])).toEqual(new Set(['ada:newer bob:idle cy:idle']));
  expect(await world.settle(live(lobbyOn('a')).list().get())).toMatchObject({
    users: [{ subject: 'ada' }, { subject: 'bob' }],
    refillingSinceMs: expect.any(Number),
  });
  expect(bob.people.current.status).toBe('stale');
  await world.pass(2_000);
  expect([bob.seen.at(-1), bob.people.current.status]).toEqual(['ada:newer bob:idle', 'live']);
});

test('a page that returns to a restarted list after a long time shows the real users at once', async () => {
  const { world, open } = await start('a', {}, { passivateAfterMs: 1_000 });
  const [ada, bob] = [await open('ada'), await open('bob', 'typing')];
  world.internet.only = 'nowhere';
  ada.wire.cut();
  bob.leave();
  await world.pass(60_000);
  world.internet.only = undefined;
  await world.pass(5_500);
  expect([ada.seen.at(-1), ada.people.current.status]).toEqual(['ada:idle', 'live']);
});

test('a tab that could not join a full list joins when a user has left, and is not live before', async () => {
  const { world, open } = await start('a', { usersMax: 1 });
  const [ada, bob] = [await open('ada'), await open('bob')];
  await world.pass(20_000);
  expect([bob.seen, bob.people.current.status]).toEqual([[], 'failed']);
  ada.leave();
  await world.pass(6_500);
  expect([bob.seen.at(-1), bob.people.current.status]).toEqual(['bob:idle', 'live']);
});

test('a tab that may not read the list never appears in it', async () => {
  const { world, open } = await start();
  world.allows = (access) => access.user.subject === 'ada' || Reflect.get(access, 'message') === 'join';
  const [ada, bob] = [await open('ada'), await open('bob')];
  await world.pass(30_000);
  expect([ada.seen.at(-1), bob.people.current.status]).toEqual(['ada:idle', 'failed']);
  expect(ada.seen.join()).not.toContain('bob');
});

test('a tab rejoins with its last accepted state, not with a rejected one', async () => {
  const { world, open } = await start();
  const ada = await open('ada');
  await ada.set('typing');
  await ada.set(7 as never);
  world.allows = () => false;
  await world.settle(world.service().recheck('ada'));
  await world.pass(3_000);
  world.allows = () => true;
  await world.pass(6_000);
  expect([ada.seen.at(-1), ada.people.current.status]).toEqual(['ada:typing', 'live']);
});

test('a state whose schema rejects its own output is listed', async () => {
  const state = z.object({ since: z.string().transform((text) => new Date(text)) });
  const Dated = presenceProtocol<unknown>('dated', state);
  const world = await World.of('a');
  const people = world.node('a').entities(presenceEntity(Dated));
  world.internet.gateways
    .get('a')
    ?.exposures.add(Dated, { messages: ['join', 'list'], to: () => people.get('1') });
  const users = record(presence(world.client().client.ref<typeof Dated>('dated'), { since: '2030-01-01' }));
  await world.pass(5_000);
  expect(users.last.value).toEqual([{ subject: 'ada', state: { since: new Date('2030-01-01') } }]);
});

test('joins count towards viewsMax, and towards no limit of calls', async () => {
  const limits = { viewsMax: 5, openCallsMax: 1, callsPerSecond: 1 };
  const { world, open } = await start('a', {}, {}, limits);
  const { client, set, seen } = await open('ada');
  for (const doing of 'abc') await set(doing);
  const [second, third] = ['second', 'third'].map((key) => {
    const people = presence(client.ref<typeof People>('people', key), { doing: key });
    people.subscribe(() => {});
    return people;
  });
  const lobby = client.ref<typeof Room>('room', 'lobby');
  await world.settle(lobby.ask.say('hi', { timeoutMs: 200 }));
  const lines = collectStream(lobby.stream.lines({ after: 0 }));
  await world.pass(2_000);
  expect([seen.at(-1), second?.current.status, lines.values.length]).toEqual(['ada:c', 'live', 1]);
  expect(third?.current.error).toMatchObject({ message: expect.stringContaining('viewsMax') });
});

test('the server sets a profile that a client cannot, and a narrower exposed protocol strips fields', async () => {
  const state = z.object({ doing: z.string().transform((text) => `${text}!`) });
  const name = z.object({ name: z.string() });
  const Staff = presenceProtocol(
    'staff',
    state.extend({ note: z.string() }),
    name.extend({ email: z.string() }),
  );
  const Public = presenceProtocol('public', state, name);
  const world = await World.of('ab');
  const people = world.node('a').entities(presenceEntity(Staff));
  const remote = world.node('b').entities(Staff);
  const to = ({ user }: Access) =>
    withProfile(remote.get('lobby'), { name: 'Ada', email: `${user.subject}@x.test` });
  const exposures = world.internet.gateways.get('b')?.exposures;
  exposures?.add(Staff, { messages: ['join', 'list'], to });
  exposures?.add(Public, { messages: ['list'], to });
  world.internet.only = 'b';
  const { client } = world.client();
  const own = { doing: 'idle', note: 'secret', profile: { name: 'Root' } };
  const staff = record(presence(client.ref<typeof Staff>('staff'), own));
  await world.pass(5_000);
  expectTypeOf(staff.last.value?.[0]?.profile).toEqualTypeOf<{ name: string; email: string } | undefined>();
  expect(staff.last.value).toEqual([
    {
      subject: 'ada',
      state: { doing: 'idle!', note: 'secret' },
      profile: { name: 'Ada', email: 'ada@x.test' },
    },
  ]);
  const { users } = await world.settle(liveInPage(client.ref<typeof Public>('public')).list().get());
  expect(users).toEqual([{ subject: 'ada', state: { doing: 'idle!' }, profile: { name: 'Ada' } }]);
  const lobby = people.get('lobby');
  expect(() => withProfile(lobby, { name: 7 } as never)).toThrow(/profile for "staff" is invalid: name/);
  expect(() => withProfile(lobby, { name: 'é'.repeat(600), email: '' })).toThrow(/limit is 1024/);
  expect(() => withProfile(lobby.as(People), {} as never)).toThrow(/declares no profile/);
});

test('an invalid or oversized state is reported, and the previous state stays', async () => {
  const { world, open } = await start('a', { stateMaxBytes: 64 });
  const ada = await open('ada');
  await ada.set('é'.repeat(30));
  await ada.set(7 as never);
  expect(world.errors).toMatchObject([
    { refusal: { name: 'tooLarge' }, details: { bytes: 72, stateMaxBytes: 64 } },
    { code: 'ACTOR_PAYLOAD_INVALID', message: expect.stringContaining('state.doing') },
  ]);
  await ada.set('valid');
  expect(ada.seen.slice(-2)).toEqual(['ada:idle', 'ada:valid']);
  expect((await open('bob', 7 as never)).people.current).toMatchObject({
    status: 'failed',
    error: { code: 'ACTOR_PAYLOAD_INVALID' },
  });
});

test('rapid updates are sent at most 20 times a second, and end with the newest', async () => {
  const { world, open } = await start();
  world.internet.delayMs = 1;
  const ada = await open('ada');
  for (let n = 1; n <= 200; n += 1) {
    ada.people.update({ doing: String(n) });
    await world.pass(5);
  }
  await world.pass(300);
  expect(ada.seen.at(-1)).toBe('ada:200');
  expect(ada.wire.up.filter((frame) => frame.includes('"join"')).length).toBeLessThanOrEqual(22);
});

test('a full list refuses new users but not new tabs, and one user has a bounded number of tabs', async () => {
  const { world, open } = await start('a', { usersMax: 1, subjectStreamsMax: 2 });
  const [first, second] = [await open('ada', 'first'), await open('ada', 'second')];
  const bob = await open('bob');
  expect(bob.ref.isRefusal(bob.people.current.error, 'full')).toBe(true);
  const third = await open('ada', 'third');
  expect(third.people.current.error).toMatchObject({ code: 'ACTOR_STREAMS_FULL' });
  expect(first.seen.at(-1)).toBe('ada:second');
  second.close();
  await world.pass(3_000);
  expect(first.seen.at(-1)).toBe('ada:third');
});

test('a user who loses access leaves the list and stops seeing it', async () => {
  const { world, open } = await start();
  const [ada, bob] = [await open('ada'), await open('bob')];
  world.allows = ({ user }) => user.subject !== 'ada';
  await world.settle(world.service().recheck('ada'));
  await world.pass(1_200);
  expect(ada.people.current).toMatchObject({ status: 'failed', error: { code: 'ACTOR_FORBIDDEN' } });
  expect(bob.seen.at(-1)).toBe('bob:idle');
});

test('server code can join with a subject, and is refused without one', async () => {
  const { world, open, lobbyOn } = await start();
  const ada = await open('ada');
  const join = (ref = lobbyOn('a')) =>
    ref.stream
      .join({ state: { doing: 'helping' } })
      [Symbol.asyncIterator]()
      .next();
  expect(await world.failure(join())).toMatchObject({ refusal: { name: 'anonymous' } });
  await world.settle(join(withHeaders(lobbyOn('a'), { subject: 'bot' })));
  await world.pass(300);
  expect(ada.seen.at(-1)).toBe('ada:idle bot:helping');
});

test('a missing schema and an invalid option are rejected by name', () => {
  expect(() => presenceProtocol('people', undefined as never)).toThrow(/needs a schema/);
  expect(() => presenceEntity(People, { usersMax: 0 })).toThrow(/usersMax/);
});

test('a node with a basic consensus hosts a list only with exclusive: false, and says so', async () => {
  const consensus = basicConsensus(() => expect.unreachable('the node is not started'));
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'a',
    logLevel: 'silent',
    transport,
    consensus,
  });
  expect(() => cluster.entities(presenceEntity(People))).toThrow(/keep "people" from .*"exclusive: false"/);
  expect(cluster.entities(presenceEntity(People), { exclusive: false }).get('lobby').address).toContain(
    'people',
  );
  await cluster.stop();
});

// Tests how an actor uses the tenure that a cluster gives it. The actor starts its own writes, as a workflow run does.
import { actor, type Actor, ActorError, type ActorRef, ask, protocol, reliable, tell } from '@actor/core';
import { pause } from '@actor/core/plugin';
import {
  EntityProtocol,
  type Envelope,
  type Bridge,
  type KeptEvent,
  type KeptState,
  type Recipient,
  type StateKeeper,
  type Tenant,
  type OwnWritesContext,
  withOwnWrites,
} from '@actor/core/internal';
import { expect, test } from 'vitest';
import { workerTenure } from '../src/threads/worker-tenure.ts';
import { collect, TestSystem } from './test-system.ts';

const Clerk = protocol('clerk', {
  write: tell<string>(),
  read: ask<void, { id: string | undefined; epoch: number | undefined; written: string }>(),
  wait: ask<number, string>(),
  tellLater: ask<number, void>(),
  remind: tell<number>(),
  keep: ask<void, void>(),
  note: ask<string, string>(),
  put: tell<string>(),
  putLater: tell<string>(),
  putBeside: ask<number, void>(),
  fail: tell<void>(),
  askBeside: ask<number, void>(),
  doBeside: ask<() => PromiseLike<unknown>, void>(),
  noteUntilStopping: ask<void, void>(),
});

/** The events that the test's entity has reported. */
const events: string[] = [];

const writer = (ctx: object) => ctx as OwnWritesContext<typeof Clerk.messages, unknown, unknown>;

const clerk = actor(Clerk, {
  state: () => ({ written: '' }),
  onStop: (_, { kind }) => void events.push(kind),
  on: {
    askBeside: (_, ms) => void other?.ask.wait(ms),
    doBeside: (ctx, body) => ctx.work(body()),
    noteUntilStopping(ctx) {
      const note = async () => {
        while (!ctx.stopping.aborted) await sleep(100).then(() => writer(ctx).record('x', {}));
      };
      ctx.work(note());
    },
    write: (ctx, text) => void (ctx.state.written += text),
    read: ({ state, entityId: id, epoch }) => ({ id, epoch, written: state.written }),
    wait: (_, ms) => sleep(ms).then(() => 'waited'),
    async tellLater(_, ms) {
      await sleep(ms);
      other?.tell.write('late');
    },
    remind: (ctx, ms) => void ctx.after(ms, () => void events.push('reminded')),
    keep: (ctx) => writer(ctx).save({}),
    async note(ctx, text) {
      await writer(ctx).record(text, {});
      return ctx.state.written;
    },
    put: (ctx, text) => writer(ctx).record(text, {}),
    putLater: (ctx, text) => sleep(100).then(() => writer(ctx).record(text, {})),
    putBeside: (ctx, ms) => void sleep(ms).then(() => writer(ctx).record('beside', {})),
    fail() {
      throw new Error('broken');
    },
  },
});

const storingClerk = withOwnWrites(clerk, {
  apply: (state: { written: string }, event: string) => void (state.written += event),
  acceptsAsRead: () => false,
  repeaterOf: () => undefined,
  onKilled() {},
  onStopRequested() {},
});

let other: ActorRef<typeof Clerk> | undefined;
let sleep: (ms: number) => Promise<void>;

/** A fake persistence layer that records each write, with its deduplication keys, in a list. */
class RecordingKeeper implements StateKeeper {
  readonly #writes: unknown[];
  readonly #first: KeptState;

  constructor(writes: unknown[], first: KeptState) {
    this.#writes = writes;
    this.#first = first;
  }

  restore = (): KeptState => this.#first;
  save = async ({ state, receipts }: KeptState): Promise<void> =>
    void this.#writes.push([structuredClone(state), ...receipts]);
  record = async (
    { event, receipt }: KeptEvent,
    _: KeptState,
    happen: (event: unknown) => void,
  ): Promise<void> => {
    happen(event);
    this.#writes.push(receipt === undefined ? [event] : [event, receipt]);
  };
  findReceipt = (): boolean => false;
  delete = async (receipts: Iterable<string>): Promise<void> =>
    void this.#writes.push(`nothing after ${[...receipts].join(', ')}`);
}

/** Starts an entity as a cluster would, and records the callbacks that the cluster would get. */
class EntityFixture {
  readonly world = new TestSystem();
  readonly entityId = 'one';
  readonly epoch = 7;
  readonly self: ActorRef;
  readonly inherited: Envelope[] = [];
  readonly tenant: Tenant;
  readonly ref: ActorRef<typeof Clerk>;
  isHeld = true;
  hasEnded = false;
  keeper: StateKeeper | undefined;

  constructor(keeper?: StateKeeper) {
    this.keeper = keeper;
    for (const [name, value] of Object.entries(workerTenure))
      if (!(name in this)) Reflect.set(this, name, value);
    sleep = (ms) => pause(this.world.runtime, ms);
    const recipient: Recipient = {
      address: 'entity://clerk/one',
      uid: undefined,
      send: (envelope) => this.tenant.send(envelope),
      watch: (watcher) => this.tenant.watch(watcher),
      unwatch: (watcher) => this.tenant.unwatch(watcher),
    };
    const bridge: Bridge = { origin: 'test://here:1', recipient: () => recipient };
    const port = this.world.system.attach(bridge);
    this.ref = port.ref('entity://clerk/one', { protocol: Clerk });
    this.self = this.ref;
    this.tenant = port.settle((keeper ? storingClerk : clerk) as unknown as Actor, undefined, this as never);
  }

  inherit(envelope: Envelope): void {
    this.inherited.push(envelope);
  }

  ended(): void {
    this.hasEnded = true;
  }

  get handedBack(): string[] {
    return this.inherited.map(({ method }) => method.name);
  }
}

test('an entity sees its id and epoch, and has an address that is independent of its node', async () => {
  const { world, ref } = new EntityFixture();
  ref.tell.write('a');
  expect(await world.value(ref.ask.read())).toEqual({ id: 'one', epoch: 7, written: 'a' });
  expect(ref.address).toBe('entity://clerk/one');
});

test('a message that has not started when an entity loses its lease is returned to the cluster unhandled', async () => {
  const fixture = new EntityFixture();
  await fixture.world.advance();
  fixture.isHeld = false;
  fixture.ref.tell.write('a');
  await fixture.world.advance();
  expect(fixture.handedBack).toEqual(['write']);
});

test('a reply that is ready only after the lease is lost becomes ACTOR_LEASE_LOST', async () => {
  const fixture = new EntityFixture();
  const answer = fixture.ref.ask.wait(100);
  await fixture.world.advance(50);
  fixture.isHeld = false;
  expect(await fixture.world.error(answer)).toMatchObject({ code: 'ACTOR_LEASE_LOST', outcome: 'unknown' });
});

test('a message that an entity sends after losing its lease becomes a dead letter', async () => {
  const fixture = new EntityFixture();
  const letters = collect(fixture.world.system.deadLetters());
  other = fixture.world.system.spawn(clerk);
  const done = fixture.ref.ask.tellLater(100);
  void done.catch(() => {});
  await fixture.world.advance(50);
  fixture.isHeld = false;
  await fixture.world.advance(100);
  expect(letters).toContainEqual(expect.objectContaining({ reason: 'lease-lost' }));
  expect((await fixture.world.value(other.ask.read())).written).toBe('');
});

test("an entity's timer does not run after the lease is lost", async () => {
  const fixture = new EntityFixture();
  events.length = 0;
  fixture.ref.tell.remind(100);
  await fixture.world.advance(50);
  fixture.isHeld = false;
  await fixture.world.advance(100);
  expect(events).toEqual([]);
});

test('a stopping entity returns its queued messages to the cluster in order, without dead letters', async () => {
  const fixture = new EntityFixture();
  const letters = collect(fixture.world.system.deadLetters());
  void fixture.ref.ask.wait(100).catch(() => {});
  await fixture.world.advance(10);
  fixture.ref.tell.write('a');
  fixture.ref.tell.fail();
  fixture.ref.tell.write('b');
  fixture.tenant.stop({ kind: 'moved' });
  await fixture.world.advance(5_000);
  expect(fixture.handedBack).toEqual(['write', 'fail', 'write']);
  expect(fixture.hasEnded).toBe(true);
  expect(letters.filter(({ reason }) => reason === 'terminated')).toEqual([]);
});

test('an entity starts from its stored state, and persists its events and saves', async () => {
  const writes: unknown[] = [];
  const fixture = new EntityFixture(
    new RecordingKeeper(writes, { state: { written: 'before ' }, receipts: [] }),
  );
  expect(await fixture.world.value(fixture.ref.ask.note('now'))).toBe('before now');
  await fixture.world.value(fixture.ref.ask.keep());
  expect(writes).toEqual([['now'], [{ written: 'before now' }]]);
});

test('deduplication keys are stored in the same write as the effects of their messages', async () => {
  const writes: unknown[] = [];
  const { world, ref } = new EntityFixture(
    new RecordingKeeper(writes, { state: { written: '' }, receipts: ['put 1'] }),
  );
  const till = reliable(ref).tell;
  // The restored state already has this key.
  await world.value(till.put('a', { key: '1' }));
  await world.value(till.put('b', { key: '2' }));
  await world.value(till.put('b', { key: '2' }));
  // This handler writes nothing, so its key is stored only with the next save.
  await world.value(till.write('c', { key: '3' }));
  await world.value(till.put('d', { key: '4' }));
  await world.value(ref.ask.keep());
  expect(writes).toEqual([
    ['b', 'put 2'],
    ['d', 'put 4'],
    [{ written: 'bcd' }, 'put 1', 'put 2', 'write 3', 'put 4'],
  ]);
});

test('a message’s deduplication key is stored by its own handler’s save, not by a concurrent background save', async () => {
  const writes: unknown[] = [];
  const { world, ref } = new EntityFixture(
    new RecordingKeeper(writes, { state: { written: '' }, receipts: [] }),
  );
  await world.value(ref.ask.putBeside(50));
  await world.value(reliable(ref).tell.putLater('own', { key: '1' }));
  expect(writes).toEqual([['beside'], ['own', 'putLater 1']]);
});

test('a delete request is handled in order, after the messages that were sent before it', async () => {
  const writes: unknown[] = [];
  const fixture = new EntityFixture(new RecordingKeeper(writes, { state: { written: '' }, receipts: [] }));
  const { world, ref } = fixture;
  void ref.ask.wait(100);
  void ref.ask.note('a');
  const deleted = ref.as(EntityProtocol).ask.$delete();
  ref.tell.write('b');
  await world.value(deleted);
  await world.advance();
  expect(writes).toEqual([['a'], 'nothing after ']);
  expect([fixture.handedBack, fixture.hasEnded]).toEqual([['write'], true]);
});

test('if the store fails to delete an entity, the caller gets the error and the entity keeps running', async () => {
  const recorder = new RecordingKeeper([], { state: { written: 'a' }, receipts: [] });
  recorder.delete = () => Promise.reject(new ActorError('ACTOR_NO_QUORUM', 'Nobody answers.'));
  const { world, ref } = new EntityFixture(recorder);
  const error = await world.error(ref.as(EntityProtocol).ask.$delete());
  expect(error).toMatchObject({ code: 'ACTOR_NO_QUORUM', retryable: true });
  expect((await world.value(ref.ask.read())).written).toBe('a');
});

test('an actor that is not an entity rejects a delete request with ACTOR_UNKNOWN_MESSAGE', async () => {
  const world = new TestSystem();
  const error = await world.error(world.system.spawn(clerk).as(EntityProtocol).ask.$delete());
  expect(error).toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
});

test.each(['passivated', 'moved'] as const)(
  'an entity that is %s finishes its background work first, and starts no new message',
  async (kind) => {
    const fixture = new EntityFixture();
    const { world, ref, tenant } = fixture;
    const server = world.system.spawn(clerk);
    events.length = 0;
    const backgroundWork = async (): Promise<void> => {
      await sleep(100);
      events.push(await server.ask.wait(100));
      await sleep(100);
      events.push('done');
    };
    await world.value(ref.ask.doBeside(backgroundWork));
    expect(tenant.isWorking).toBe(true);
    tenant.stop({ kind });
    ref.tell.write('later');
    await world.advance(250);
    expect(events).toEqual(['waited']);
    await world.advance(100);
    expect(events).toEqual(['waited', 'done', kind]);
    expect(fixture.handedBack).toEqual(['write']);
  },
);

test('an ask that a handler does not await counts as pending work of its entity', async () => {
  const { world, ref, tenant } = new EntityFixture();
  other = world.system.spawn(clerk);
  await world.value(ref.ask.tellLater(1));
  expect(tenant.isWorking).toBe(false);
  await world.value(ref.ask.askBeside(100));
  expect(tenant.isWorking).toBe(true);
  await world.advance(200);
  expect(tenant.isWorking).toBe(false);
});

test('endless background work delays a stop only until stopTimeoutMs or a second stop request', async () => {
  for (const stopsTwice of [false, true]) {
    const fixture = new EntityFixture();
    await fixture.world.value(fixture.ref.ask.doBeside(() => new Promise(() => {})));
    fixture.tenant.stop({ kind: 'moved' });
    await fixture.world.advance(4_900);
    expect(fixture.hasEnded).toBe(false);
    if (stopsTwice) fixture.tenant.stop({ kind: 'moved' });
    await fixture.world.advance(stopsTwice ? 0 : 200);
    expect(fixture.hasEnded).toBe(true);
  }
});

test('when an entity is about to move, its background work is notified through ctx.stopping, and a write in progress is still stored', async () => {
  const writes: unknown[] = [];
  const fixture = new EntityFixture(new RecordingKeeper(writes, { state: { written: '' }, receipts: [] }));
  await fixture.world.value(fixture.ref.ask.noteUntilStopping());
  await fixture.world.advance(150);
  fixture.tenant.stop({ kind: 'moved' });
  await fixture.world.advance(100);
  expect([fixture.hasEnded, writes]).toEqual([true, [['x'], ['x']]]);
});

test('rejected background work does not stop or restart the entity', async () => {
  const { world, ref } = new EntityFixture();
  await world.value(ref.ask.doBeside(() => Promise.reject(new Error('no printer'))));
  ref.tell.write('a');
  expect((await world.value(ref.ask.read())).written).toBe('a');
});

test('a write of an actor() is rejected with its upgrade step', async () => {
  const { world, ref } = new EntityFixture();
  const error = await world.error(ref.ask.keep());
  expect(error).toMatchObject({
    code: 'ACTOR_REMOTE',
    cause: { code: 'ACTOR_CONFIG_INVALID', message: expect.stringContaining('"Store state with durable()"') },
  });
});

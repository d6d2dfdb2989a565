// Tests the starts and messages that entities send to runs through their outboxes.

import type { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, type StandardSchema, tell, type Undelivered } from '@actor/core';
import { describe, expect, test } from 'vitest';
import {
  type Workflow,
  workflow,
  type WorkflowMessages,
  workflows,
  type WorkflowsOptions,
} from '../src/index.ts';
import { day, ids, Job, World } from './world.ts';

type Send = readonly [name: 'start' | 'note' | 'bare note', id: string, payload: string];

const Shop = protocol('shop', { send: ask<readonly Send[]>(), failed: tell<Undelivered<string>>() });

/** Returns the notes that it has received before the note "end". */
const collector = workflow(Job, async (run) => {
  const notes: string[] = [];
  for (;;) {
    const { payload } = await run.until('note');
    if (payload === 'end') return notes;
    notes.push(payload);
  }
});

class ShopWorld extends World {
  readonly failures: Undelivered<string>[] = [];
  /** The idempotency key of each step of `job` that has run, with the run's input. */
  readonly steps = new Map<string, string>();
  readonly job = workflow(Job, (run, input) =>
    run.step('work', ({ key }) => {
      this.steps.set(key, input);
      return input;
    }),
  );
  readonly #stores: number;
  #shopNode = 'a';

  constructor(stores: number) {
    super({ hasOutbox: true });
    this.#stores = stores;
  }

  get failureCodes(): string[] {
    return this.failures.map(({ to, failure }) => `${to} ${failure.reason === 'failed' && failure.code}`);
  }

  hostShop(name: string, cluster: ClusterManager): void {
    const shop = durable(Shop, {
      state: () => ({}),
      on: {
        send(ctx, all) {
          for (const [kind, id, payload] of all)
            if (kind === 'start') ctx.outbox(Job, id).start(payload, { onFailure: 'failed' });
            else ctx.outbox(Job, id).tell.note(payload, kind === 'note' ? { onFailure: 'failed' } : {});
        },
        failed: (_, undelivered) => void this.failures.push(undelivered),
      },
    });
    this.#shopNode = name;
    cluster.omitTypes(['app']);
    cluster.entities(shop, {
      store: this.#stores === 1 ? this.store(name) : this.otherStore(name),
      shards: 2,
    });
  }

  /** Starts the node "a" with the shop and the workflow. */
  open<M extends WorkflowMessages>(definition: Workflow<M>, options: Partial<WorkflowsOptions> = {}) {
    return this.start('a', (cluster) => {
      this.hostShop('a', cluster);
      return this.host('a', definition, options);
    });
  }

  /** Commits a start without notifying its receiver, as a SQL transaction does. */
  async insertStart(id: string): Promise<void> {
    const store = (this.#stores === 1 ? this.store(this.#shopNode) : this.otherStore(this.#shopNode))();
    const content = Buffer.from(JSON.stringify({ name: 'run', payload: 'ink' }));
    const message = { id: `start-${id}`, receiver: `job/${id}`, sender: '$sql', sentMs: 0, content };
    await this.settle(store.load('app/1', 1));
    const changes = { send: [message], consume: [], items: [] };
    await this.settle(store.save('app/1', Buffer.from('{}'), { epoch: 1, version: 1 }, { changes }));
  }

  /** Sends the messages with one write of the shop, and waits a second for their delivery. */
  async send(...all: readonly Send[]): Promise<void> {
    await this.settle(this.cluster(this.#shopNode).entities(Shop).get('main').ask.send(all));
    await this.pass(1_000);
  }
}

const textSchema = (parse: (text: string) => string | undefined): StandardSchema<string> => ({
  '~standard': {
    version: 1,
    vendor: 'test',
    validate(text) {
      const value = parse(String(text));
      return value === undefined ? { issues: [{ message: 'is not allowed' }] } : { value };
    },
  },
});

describe.each([1, 2])('with %i store(s)', (stores) => {
  test('a job that is started through an outbox costs two writes, like a job that is started directly', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(world.job);
    await world.send(['start', '1', 'ink']);
    expect([world.writes.length, await world.queued('job/1')]).toEqual([2, 0]);
    expect(await world.settle(runs.get('1').result())).toBe('ink');
  });

  test.each([
    ['the same node', day],
    ['the same node', 0],
    ['another node', day],
  ])('cancel() cancels a start that an entity on %s has committed, with keepMs %i', async (where, keepMs) => {
    const world = new ShopWorld(stores);
    const isRemote = where === 'another node';
    const runs = await (isRemote ? world.node('a', world.job) : world.open(world.job, { keepMs }));
    if (isRemote) await world.start('b', (cluster) => world.hostShop('b', cluster));
    // The start is only found by a search, or by the periodic scan.
    await world.insertStart('1');
    const fromMs = world.nowMs;
    expect(await world.settle(runs.get('1').cancel('no'))).toMatchObject({ state: 'cancelled' });
    expect(world.nowMs - fromMs).toBeLessThan(500);
    await world.pass(10_000);
    expect([world.steps.size, await world.queued('job/1')]).toEqual([0, 0]);
  });

  test('delete() rejects for a start that has been committed but not delivered', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(collector);
    await world.insertStart('1');
    await expect(world.settle(runs.get('1').delete())).rejects.toMatchObject({ code: 'WORKFLOW_ACTIVE' });
  });

  test('cancel() of an unknown id does not affect a later start', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(world.job);
    for (const id of ids(2)) expect((await world.settle(runs.get(id).cancel())).state).toBe('new');
    await world.send(['start', '0', 'ink']);
    const results = Promise.all([runs.get('0').result(), runs.get('1').run('pen')]);
    expect(await world.settle(results)).toEqual(['ink', 'pen']);
  });

  test('a run receives its messages in order, including those sent before its start', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(collector);
    await world.send(['note', '1', 'early'], ['start', '1', ''], ['note', '1', 'a'], ['note', '1', 'a']);
    await world.send(['note', '1', 'end']);
    expect(await world.settle(runs.get('1').result())).toEqual(['early', 'a', 'a']);
  });

  test('starting an existing run through an outbox does nothing if the input is the same, and fails if it differs', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(collector);
    await world.send(['start', '1', 'x'], ['note', '1', 'a'], ['start', '1', 'x'], ['start', '1', 'y']);
    await world.send(['note', '1', 'end']);
    await world.send(['start', '1', 'x'], ['start', '1', 'z']);
    const failure = {
      reason: 'failed',
      code: 'WORKFLOW_ID_TAKEN',
      message: expect.stringContaining('different input'),
    };
    expect(world.failures).toEqual(['y', 'z'].map((payload) => ({ to: '1', payload, failure })));
    expect(await world.settle(runs.get('1').result())).toEqual(['a']);
    expect(await world.queued('job/1')).toBe(0);
    for (const days of [2, 6]) await world.jump(days * day);
    expect(await world.stored('1')).toBe('');
  });

  test.each([day, 0])(
    'a late message without onFailure is unread, and no dead letter (keepMs %i)',
    async (keepMs) => {
      const world = new ShopWorld(stores);
      const runs = await world.open(world.job, { keepMs });
      await world.send(['start', '1', 'ink']);
      await world.send(['bare note', '1', 'late']);
      expect([await world.queued('job/1'), await world.queued('$dead')]).toEqual([0, 0]);
      const { unreadMessages = [] } = await world.settle(runs.get('1').status());
      expect(unreadMessages.map(({ payload }) => payload)).toEqual(keepMs === 0 ? [] : ['late']);
      await world.jump(2 * day);
      await world.jump(day);
      expect(await world.stored('1')).toBe('');
    },
  );

  test('a message with onFailure for a run that has ended fails at once', async () => {
    const world = new ShopWorld(stores);
    await world.open(world.job);
    await world.send(['start', '1', 'ink']);
    await world.send(['note', '1', 'late']);
    expect(world.failureCodes).toEqual(['1 WORKFLOW_ENDED']);
  });

  test('a schema transforms each outbox payload only once, and a start with an invalid input fails without retries', async () => {
    const world = new ShopWorld(stores);
    const schema = textSchema((text) => (text === 'bad' ? undefined : `${text}!`));
    const Strict = protocol('job', { run: ask<string, string>(schema), note: tell<string>(schema) });
    const validating = workflow(Strict, async (run, input) => input + (await run.until('note')).payload);
    await world.open(validating);
    await world.send(['start', '1', 'bad'], ['note', '1', 'b'], ['start', '2', 'x'.repeat(200_000)]);
    expect(world.failureCodes.toSorted()).toEqual(['1 ACTOR_PAYLOAD_INVALID', '2 WORKFLOW_TOO_LARGE']);
    world.kill('a');
    const runs = await world.open(validating);
    await world.send(['start', '1', 'a']);
    expect(await world.settle(runs.get('1').run('a'))).toBe('a!b!');
  });

  test('a message of an earlier version is migrated before the run stores it', async () => {
    const world = new ShopWorld(stores);
    const note = tell({ version: 2, migrate: (text: string) => ({ text }) });
    const NewJob = protocol('job', { run: ask<string, string>(), note });
    const runs = await world.open(workflow(NewJob, async (run) => (await run.until('note')).payload.text));
    await world.send(['start', '1', 'a'], ['note', '1', 'b']);
    expect(await world.settle(runs.get('1').result())).toBe('b');
  });

  test('with keepMs 0, a run id can be started twice through the outbox, and no data remains afterwards', async () => {
    const world = new ShopWorld(stores);
    await world.open(world.job, { keepMs: 0 });
    await world.send(['start', '1', 'ink']);
    await world.send(['note', '1', 'late'], ['start', '1', 'ink']);
    await world.jump(day);
    await world.jump(day);
    expect([...world.steps.values()]).toEqual(['ink', 'ink']);
    expect([world.failureCodes, await world.stored('1')]).toEqual([['1 WORKFLOW_ENDED'], '']);
  });

  test("an outbox can send messages to a run in a batch, but cannot start a run under a batch's or schedule's id", async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(collector);
    const [id = ''] = await world.settle(runs.startAll(['x'], { key: 'k', afterMs: 5_000 }));
    const batch = id.slice(0, -2);
    await world.settle(runs.get('daily').every({ cron: '0 9 * * *' }, 'x'));
    await world.send(['note', id, 'a'], ['note', id, 'b'], ['start', id, 'x'], ['note', id, 'end']);
    const taken = [batch, `${batch}/7`, 'daily'];
    await world.send(...taken.map((one): Send => ['start', one, 'x']), ['note', batch, 'a']);
    expect(await world.settle(runs.get(id).result())).toEqual(['a', 'b']);
    expect(world.failureCodes.toSorted()).toEqual(
      [batch, ...taken].map((one) => `${one} WORKFLOW_ID_TAKEN`).toSorted(),
    );
  });

  test('a crash before or after any write neither loses nor repeats a start, a message or a failure', async () => {
    let crashes = 0;
    for (let hasCrashed = true; hasCrashed; crashes += 1) {
      const world = new ShopWorld(stores);
      const options = { keepMs: 0 };
      const both = workflow(Job, async (run, input) => {
        const result = input === 'collect' ? await collector.body(run as never, '' as never) : input;
        await run.step('report', ({ key }) => void world.steps.set(key, String(result)));
      });
      await world.open(both, options);
      let points = 0;
      world.onChange = () => (points++ === crashes ? world.kill('a') : undefined);
      const all: Send[] = [
        ['start', 'short', 'short'],
        ['note', '1', 'a'],
        ['start', '1', 'collect'],
        ['start', '1', 'other'],
        ['note', '1', 'b'],
        ['note', '1', 'end'],
      ];
      await world.send(...all);
      world.onChange = undefined;
      hasCrashed = points > crashes;
      // The outage outlasts every tombstone, so only the consumption of a message can prevent a second run.
      if (hasCrashed) await world.jump(day / 2).then(() => world.open(both, options));
      await world.pass(15_000);
      expect([crashes, [...world.steps.values()].toSorted()]).toEqual([crashes, ['a,b', 'short']]);
      expect(world.failureCodes).toEqual(['1 WORKFLOW_ID_TAKEN']);
      expect((await world.queued('job/1')) + (await world.queued('job/short'))).toBe(0);
    }
    expect(crashes).toBeGreaterThan(14);
  });

  test('a job that is sent through an outbox waits in the queue until a node that runs the workflow joins', async () => {
    const world = new ShopWorld(stores);
    await world.start('web', (cluster) => world.hostShop('web', cluster));
    await world.send(['start', '1', 'first']);
    await world.start('worker', (cluster) => (cluster.omitTypes(['shop']), world.host('worker', world.job)));
    await world.until(() => world.steps.size === 1, 60_000);
    await world.stop('worker');
    await world.send(['start', '2', 'second']);
    await world.pass(120_000);
    await world.node('worker', world.job);
    await world.until(() => world.steps.size === 2, 60_000);
    expect([[...world.steps.values()], world.failures]).toEqual([['first', 'second'], []]);
  });

  test('messages wait while the store is full', async () => {
    const world = new ShopWorld(stores);
    const runs = await world.open(collector);
    await world.send(['start', '1', '']);
    world.isStoreFull = true;
    await world.send(['note', '1', 'a'], ['note', '1', 'end']);
    await world.pass(20_000);
    world.isStoreFull = false;
    expect(await world.settle(runs.get('1').result())).toEqual(['a']);
    expect(world.failures).toEqual([]);
  });
});

test('a message is stored once if it arrives while the write of a step is stalled', async () => {
  const world = new ShopWorld(2);
  const slow = workflow(Job, async (run) => {
    await run.step('slow', ({ key }) =>
      world.sleep(3_000).then(() => void world.steps.set(`${key} ${world.nowMs}`, '')),
    );
    return collector.body(run as never, '' as never);
  });
  const runs = await world.open(slow);
  await world.send(['start', '1', '']);
  world.isStoreFull = true;
  await world.pass(5_000);
  await world.send(['note', '1', 'a'], ['note', '1', 'end']);
  await world.pass(20_000);
  world.isStoreFull = false;
  expect(await world.settle(runs.get('1').result())).toEqual(['a']);
  expect([world.steps.size, world.failures]).toEqual([1, []]);
});

test('a message for a run with too many unconsumed messages is retried', async () => {
  const world = new ShopWorld(1);
  const runs = await world.open(
    workflow(Job, async (run) => {
      const notes = (await collector.body(run as never, '' as never)) as string[];
      return notes.map((note) => note.at(-1));
    }),
  );
  const notes = ids(3, 'x'.repeat(60_000));
  await world.send(...[...notes, 'end'].map((note): Send => ['note', '1', note]));
  expect(await world.queued('job/1')).toBe(2);
  await world.settle(runs.get('1').start(''));
  expect([await world.settle(runs.get('1').result()), world.failures]).toEqual([['0', '1', '2'], []]);
});

test('a delayed message to a finished run is rejected even if the run has expired in the meantime', async () => {
  const world = new ShopWorld(2);
  await world.open(world.job, { keepMs: 5_000 });
  await world.send(['start', '1', 'ink']);
  world.losesWrite = () => true;
  await world.send(['note', '1', 'late']);
  await world.pass(10_000);
  world.losesWrite = () => false;
  await world.pass(45_000);
  expect(world.failureCodes).toEqual(['1 WORKFLOW_ENDED']);
});

test.each(['start', 'run', 'startAll'] as const)(
  'if no worker is running, the error of %s() suggests using the outbox',
  async (method) => {
    const world = new World();
    const runs = await world.start('web', (cluster) => workflows(cluster, Job));
    const call: Promise<unknown> =
      method === 'startAll' ? runs.startAll(['ink']) : runs.get('1')[method]('ink');
    await expect(world.settle(call)).rejects.toMatchObject({
      code: 'ACTOR_ASK_TIMEOUT',
      message: expect.stringContaining('db.outbox'),
    });
  },
);

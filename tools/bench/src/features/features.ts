// The measured features. Each is used through the interface that an application calls.
import { randomUUID } from 'node:crypto';
import { connect, reliable } from '@actor/client';
import { fetchClient, reliable as reliableFetch } from '@actor/client/fetch';
import { inParallel } from '../workload.ts';
import { type Action, type Box, loadedId, range } from './app.ts';
import { arrivals, recordArrival } from './arrivals.ts';
import {
  addWithKey,
  callers,
  type floors,
  measureEach,
  measureWatchedChange,
  transcriptOf,
  type Workload,
} from './floors.ts';
import type { Rig } from './rig.ts';

export type FloorName = keyof typeof floors;

export interface Feature {
  /** The unit of the costs. The part in parentheses says what the size counts, unless it counts the units. */
  readonly unit: string;
  /** The smaller size. The larger one is ten times that. */
  readonly size: number;
  /** The floor is the sum of these, each times its factor. */
  readonly floor: Readonly<Partial<Record<FloorName, number>>>;
  readonly run: Workload;
}

const feature = (unit: string, size: number, floor: Feature['floor'], run: Workload): Feature => ({
  unit,
  size,
  floor,
  run,
});
const patiently = { timeoutMs: 600_000 };

/** Measures calls until each has caused an arrival, and the rest of their work is stored. */
const measureArrivals = (rig: Rig, count: number, call: (at: number) => Promise<unknown>) =>
  rig.measure(count, () =>
    Promise.all([arrivals(count), inParallel(count, call, callers)]).then(() => rig.settle()),
  );

const loopOf =
  (action: Action, isParallel: boolean): Workload =>
  (rig, count) =>
    rig.measure(count, () => rig.loops.get(randomUUID()).run({ action, count, isParallel }, patiently));

const messagesOf =
  (atOnce: number): Workload =>
  async (rig, count) => {
    const run = rig.loops.get(randomUUID());
    await run.start({ action: 'message', count, isParallel: false });
    return rig.measure(count, () =>
      inParallel(count, () => run.tell.go(), atOnce).then(() => run.result(patiently)),
    );
  };

/** Returns a tenant that has this many devices. */
async function tenantWith({ devices }: Rig, count: number): Promise<string> {
  const tenant = `tenant-${count}`;
  await inParallel(count, (at) => devices.get(`${tenant}-${at}`).ask.assign(tenant), callers);
  return tenant;
}

export const features = {
  callEveryMatch: feature('Entity of `callEveryMatch`', 100, { K: 1 }, async (rig, size) => {
    const input = { where: { tenant: await tenantWith(rig, size) }, payload: randomUUID() };
    return rig.measure(size, () => rig.rollouts.get(randomUUID()).run(input, patiently));
  }),
  feedReaders: feature('Item of a feed (live readers)', 10, { view: 1 }, async (rig, size) => {
    const id = randomUUID();
    const append = () => Promise.all([arrivals(size), rig.logs.get(id).ask.append('a line')]);
    const readers = range(size).map(async () => {
      for await (const _ of rig.logs.read(id)) recordArrival();
    });
    await append();
    const cost = await measureEach(rig, 10, 1, append);
    await Promise.all([rig.logs.get(id).ask.close(), ...readers]);
    return cost;
  }),
  fairQueue: feature('Run in a `fairQueue`', 20, { K: 4 }, (rig, size) =>
    measureArrivals(rig, size, (at) =>
      rig.holders.enqueue({ semaphore: 'fairQueue', key: `team-${at % 5}` }),
    ),
  ),
  mutex: feature('Run in a `mutex`', 20, { K: 2, K1: 2 }, (rig, size) =>
    measureArrivals(rig, size, () => rig.holders.enqueue({ semaphore: 'mutex', key: 'one' })),
  ),
  oneAtATime: feature('Input of `oneAtATime`', 20, { K: 1, K1: 1 }, (rig, size) =>
    measureArrivals(rig, size, () => rig.queues.add({ key: 'one' }, { key: randomUUID() })),
  ),
  chat: feature('Turn of a chat (messages of 1 kB)', 20, { SDK: 1 }, async (rig, size) => {
    const chat = rig.chats.get(randomUUID());
    for (let at = 0; at < size; at += 20) await chat.ask.append(transcriptOf(20));
    return measureEach(rig, 3, 1, async () => {
      const parts = [{ type: 'text' as const, text: 'Hello' }];
      const revision = await chat.ask.send({ message: { id: randomUUID(), role: 'user', parts } });
      for await (const _ of chat.stream.follow({ revision }));
    });
  }),
  step: feature('Step', 30, { K1: 1 }, loopOf('step', false)),
  child: feature('Child, in sequence', 10, { K1: 2 }, loopOf('child', false)),
  parallelChild: feature('Child, in parallel', 30, { K: 2 }, loopOf('child', true)),
  call: feature('Call of a run, in sequence', 20, { K1: 1 }, loopOf('call', false)),
  parallelCall: feature('Call of a run, in parallel', 30, { K: 1 }, loopOf('call', true)),
  message: feature('Message to a run, in sequence', 30, { K1: 1 }, messagesOf(1)),
  parallelMessage: feature('Message to a run, in parallel', 50, { K: 1 }, messagesOf(callers)),
  enqueue: feature('`enqueue`', 50, { K: 2 }, (rig, size) =>
    measureArrivals(rig, size, () => rig.jobs.enqueue({})),
  ),
  limit: feature('`enqueue` with a `limit`', 30, { K: 2 }, (rig, size) =>
    measureArrivals(rig, size, () => rig.jobs.enqueue({ isLimited: true })),
  ),
  list: feature('Change in a list (items)', 500, { K1: 1, stringify: 1 }, async (rig, size) => {
    const box = rig.boxes.get(randomUUID());
    await box.ask.fill(size);
    return measureEach(rig, 30, 1, (at) => box.ask.change(at));
  }),
  watchedList: feature('Change in a watched list (items)', 500, { K1: 1, stringify: 1 }, (rig, size) =>
    measureWatchedChange(rig, 1, size),
  ),
  find: feature('`find` of 20 (matches)', 100, { 'SQL page': 1 }, async (rig, size) => {
    const where = { tenant: await tenantWith(rig, size) };
    return measureEach(rig, 100, 1, () => rig.devices.find({ where, limit: 20 }));
  }),
  count: feature('`count` (matches)', 100, { 'SQL count': 1 }, async (rig, size) => {
    const where = { tenant: await tenantWith(rig, size) };
    return measureEach(rig, 100, 1, () => rig.devices.count({ where }));
  }),
  newEntity: feature('First call of a new entity', 50, { K: 1 }, (rig, size) =>
    measureEach(rig, size, callers, () => addWithKey(rig, randomUUID())),
  ),
  fetch: feature('Keyed call by `fetch`', 30, { K: 1, fetch: 1 }, (rig, size) => {
    const client = fetchClient({ url: `${rig.url}/actors`, token: () => randomUUID() });
    return measureEach(rig, size, callers, (at) =>
      reliableFetch(client.ref<typeof Box>('box', loadedId(at))).ask.add(1, { key: randomUUID() }),
    );
  }),
  webSocket: feature('Keyed call by WebSocket', 64, { K: 1 }, async (rig, size) => {
    // The gateway limits the rate of each connection.
    const clients = range(callers).map(() => connect({ url: `${rig.url}/actors`, token: randomUUID() }));
    const refs = clients.map((client, at) => reliable(client.ref<typeof Box>('box', loadedId(at))));
    const callAll = (count: number) =>
      Promise.all(refs.map((ref) => inParallel(count, () => ref.ask.add(1, { key: randomUUID() }), 1)));
    await callAll(1);
    const cost = await rig.measure(size, () => callAll(size / callers));
    await Promise.all(clients.map((client) => client.close()));
    return cost;
  }),
  lock: feature('Contended lock', 10, { K1: 1 }, (rig, size) =>
    measureEach(rig, size, size, async () => (await rig.cluster.lock('one', patiently)).release()),
  ),
  fanIn: feature('Outbox message, to one entity', 100, { K: 1 }, (rig, size) =>
    measureArrivals(rig, size, (at) => rig.boxes.get(loadedId(at)).ask.send([loadedId(0)])),
  ),
  fanOut: feature('Outbox message, from one entity', 50, { K: 1 }, async (rig, size) => {
    const ids = range(size).map((at) => `receiver-${at}`);
    await inParallel(size, (at) => rig.boxes.get(`receiver-${at}`).ask.add(1), callers);
    return rig.measure(size, () => Promise.all([arrivals(size), rig.boxes.get(loadedId(0)).ask.send(ids)]));
  }),
  reminder: feature('Reminder, set and due at once', 100, { K: 2 }, (rig, size) => {
    const dueMs = Date.now() + 500;
    return measureArrivals(rig, size, (at) => rig.boxes.get(`reminded-${at}`).ask.remind(dueMs));
  }),
} satisfies Record<string, Feature>;

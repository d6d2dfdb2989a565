// Loses the response to every kind of message that a gateway can expose, and repeats the request minutes later through
// another gateway. Meanwhile each run has ended, and has been deleted or followed by the next run with its id.
import { fetchClient } from '@actor/client/fetch';
import {
  type ActorError,
  ask,
  durable,
  memoryStateStore,
  protocol,
  refusals,
  refuse,
  tell,
} from '@actor/core';
import { runProtocol, workflow, workflows } from '@actor/workflow';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { createExchange } from '../../../tools/sim/src/calls/http-exchange.ts';
import type { Access } from '../src/index.ts';
import { World } from './world.ts';

const minuteMs = 60_000;
const Till = protocol('till', {
  pay: ask(z.number(), z.number(), refusals({ empty: undefined })),
  note: tell(),
});
const Job = protocol('job', {
  run: ask(z.number(), z.number()),
  note: tell(),
  tip: ask(z.number(), z.number()),
});
const JobRun = runProtocol(Job);

type Transport = 'WebSocket' | 'the fetch client' | 'plain HTTP';
type Name = `${'till' | 'job'}.${string}`;
type Send = (name: Name, id: string, payload?: number, options?: { timeoutMs?: number }) => Promise<unknown>;

/** Node a hosts the actors, and both nodes have a gateway. */
async function open(transport: Transport, key: string | undefined) {
  const world = await World.of('ab');
  const effects = new Map<string, string[]>();
  const record = (id: string, effect: string): number =>
    effects.set(id, [...(effects.get(id) ?? []), effect]).get(id)?.length ?? 0;
  const till = durable(Till, {
    state: () => ({ calls: 0 }),
    on: {
      pay({ state, entityId }, cents) {
        record(entityId, 'pay');
        if (cents === 0) throw refuse(Till, 'empty');
        return (state.calls += 1);
      },
      note: ({ state, entityId }) => void (state.calls = record(entityId, 'note')),
    },
  });
  /** The input is the run's duration in seconds. A run of 0 seconds is stuck. */
  const job = workflow(Job, async (run, seconds) => {
    const begin = (): number => {
      const count = record(run.id, 'run');
      if (seconds === 0) throw new Error('The job is broken.');
      return count;
    };
    const count = await run.step('begin', begin, {
      retry: { max: 0 },
      undo: () => void record(run.id, 'undo'),
    });
    for (;;) {
      const message = await run.until(['note', 'tip'], { timeoutMs: seconds * 1_000 });
      if (message === undefined) return count;
      const position = await run.step(message.name, () => record(run.id, message.name));
      if (message.name === 'tip' && message.payload > 0) message.reply(position);
    }
  });
  const storage = { store: memoryStateStore(), stateLoss: 'accepted', shards: 1 } as const;
  const [a, b] = [world.node('a'), world.node('b')];
  const jobs = workflows(a, job, { ...storage, keepMs: 0 });
  const actors = {
    a: [a.entities(till, storage), jobs],
    b: [b.entities(Till), workflows(b, Job)],
  } as const;
  for (const [name, [tills, runs]] of Object.entries(actors)) {
    const exposures = world.internet.gateways.get(name)?.exposures;
    exposures?.add(Till, { messages: ['pay', 'note'], to: (access: Access) => tills.get(access.key) });
    exposures?.add(JobRun, {
      messages: Object.keys(JobRun.messages),
      to: (access: Access) => runs.get(access.key),
    });
  }
  await world.pass(5_000);
  world.internet.only = 'b';

  let losesResponses = false;
  const lost: (() => void)[] = [];
  const fetch = async (url: string, init: RequestInit): Promise<Response> => {
    const service = world.internet.pick()?.service;
    if (service === undefined) throw new TypeError('The network is down.');
    const { request, response, ended } = createExchange(url, init);
    void service.requests.serve({ request, parsed: undefined }, response, {
      path: new URL(url).pathname.slice('/actors'.length),
      query: '',
    });
    if (!losesResponses) return (await ended) as Response;
    await new Promise<void>((resolve) => void lost.push(resolve));
    response.destroy();
    throw new TypeError('The connection broke.');
  };
  const url = 'http://shop.test/actors';
  const { client: socket, runtime } = world.client();
  const client = transport === 'WebSocket' ? socket : fetchClient({ url, token: 'ada', fetch, runtime });
  const send: Send = async (name, id, payload, options) => {
    const [to = '', message = ''] = name.split('.');
    if (transport !== 'plain HTTP') {
      const table = client.ref(to, id).reliable[message === 'note' ? 'tell' : 'ask'] as Record<
        string,
        (...all: unknown[]) => Promise<unknown>
      >;
      return table[message]?.(payload, { key, timeoutMs: 10 * minuteMs, ...options }).catch(toCode);
    }
    const headers = { authorization: 'Bearer ada', 'actor-key': id, 'idempotency-key': key ?? '' };
    for (;;) {
      const response = await fetch(`${url}/call/${to}/${message}`, {
        method: 'POST',
        headers,
        body: JSON.stringify(payload),
      }).catch(() => undefined);
      const body: unknown = JSON.parse((await response?.text()) || 'null') ?? undefined;
      if (response !== undefined) return response.status < 300 ? body : toCode(body);
      await new Promise<void>((resolve) => runtime.after(5_000, resolve));
    }
  };
  await world.settle(send('till.note', 'connect'));
  return {
    world,
    jobs,
    effects,
    send,
    /** Lets the runs end, crashes the first gateway, and sets the clocks forward. */
    skip: async (ms: number): Promise<void> => {
      await world.pass(12_000);
      world.crash('b');
      for (const one of [runtime, a.system.runtime as typeof runtime]) one.jump(ms);
      await world.pass(15_000);
    },
    /** Lets the calls take effect, loses their responses, and leaves the client offline. */
    loseResponses: async (call: () => Promise<unknown>[]): Promise<Promise<unknown>[]> => {
      losesResponses = true;
      if (transport === 'WebSocket') world.wire.send = () => {};
      const replies = call();
      await world.pass(2_000);
      [losesResponses, world.internet.only] = [false, 'nowhere'];
      for (const wire of world.internet.open) wire.cut();
      for (const cut of lost) cut();
      return replies;
    },
  };
}

function toCode(error: unknown): string {
  const { code, refusal } = error as Pick<ActorError, 'code'> & { refusal?: string | { name: string } };
  return typeof refusal === 'object' ? refusal.name : (refusal ?? code);
}

interface Case {
  readonly name: Name;
  readonly payload?: number;
  /** The input of a run that exists before the call. */
  readonly before?: number;
  readonly reply?: unknown;
  readonly effects: readonly string[];
}

const cases: readonly Case[] = [
  { name: 'till.pay', payload: 5, reply: 1, effects: ['pay'] },
  { name: 'till.pay', payload: 0, reply: 'empty', effects: ['pay'] },
  { name: 'till.note', effects: ['note'] },
  { name: 'job.run', payload: 9, reply: 1, effects: ['run'] },
  { name: 'job.run', payload: 9, before: 9, reply: 1, effects: ['run'] },
  { name: 'job.start', payload: 9, reply: { started: true }, effects: ['run'] },
  { name: 'job.start', payload: 9, before: 9, reply: { started: false }, effects: ['run'] },
  { name: 'job.note', before: 9, effects: ['run', 'note'] },
  { name: 'job.tip', payload: 1, before: 9, reply: 2, effects: ['run', 'tip'] },
  { name: 'job.tip', payload: 0, before: 9, reply: 'WORKFLOW_ENDED', effects: ['run', 'tip'] },
  { name: 'job.cancel', before: 9, effects: ['run', 'undo'] },
  { name: 'job.retry', before: 0, effects: ['run', 'run'] },
];

test('the cases cover every message of an entity and a run that is not a read', () => {
  const names = [Till, JobRun].flatMap(({ name, methods }) =>
    [...methods.values()].filter(({ kind }) => kind !== 'stream').map((method) => `${name}.${method.name}`),
  );
  expect(new Set(cases.map(({ name }) => name))).toEqual(new Set(names));
});

describe.each<[Transport, string | undefined]>([
  ['WebSocket', undefined],
  ['WebSocket', 'click'],
  ['the fetch client', undefined],
  ['the fetch client', 'click'],
  ['plain HTTP', 'click'],
])('over %s, with the key %s', (transport, key) => {
  test('a late repeat has no effect, and gets the first reply', async () => {
    const { world, jobs, effects, send, skip, loseResponses } = await open(transport, key);
    const all = cases
      .flatMap((one) =>
        (one.name.startsWith('job') ? [false, true] : [false]).map((hasNextRun) => ({ ...one, hasNextRun })),
      )
      .map((one, at) => ({ ...one, id: `${at} ${one.name}` }));
    const start = (id: string, seconds: number) =>
      world.settle(jobs.get(id).start(seconds, { subject: 'ada' }));
    for (const { id, before } of all) if (before !== undefined) await start(id, before);
    const replies = await loseResponses(() => all.map(({ name, id, payload }) => send(name, id, payload)));
    for (const { id, before } of all)
      if (before === 0) await world.settle(jobs.get(id).cancel('', { undo: false }));
    await skip(7 * minuteMs);
    for (const { id, before, hasNextRun } of all) if (hasNextRun) await start(id, before === 0 ? 0 : 600);
    world.internet.only = 'a';
    const replied = await world.settle(Promise.all(replies));
    await world.pass(1_000);
    expect(all.map(({ id }, at) => [id, replied[at], effects.get(id)])).toEqual(
      all.map(({ id, reply, effects: own, hasNextRun }) => [id, reply, hasNextRun ? [...own, 'run'] : own]),
    );
  });
});

test.each<Transport>(['WebSocket', 'plain HTTP'])(
  'over %s, a key is rejected with another payload, also after its run',
  async (transport) => {
    const { world, effects, send } = await open(transport, 'click');
    await world.settle(send('job.start', '7', 2).then(() => send('job.tip', '7', 1)));
    expect(await world.settle(send('job.tip', '7', 2))).toBe('ACTOR_KEY_REUSED');
    await world.pass(5_000);
    expect(await world.settle(send('job.tip', '7', 2))).toBe('ACTOR_KEY_REUSED');
    expect(await world.settle(send('job.start', '7', 3))).toBe('ACTOR_KEY_REUSED');
    expect(effects.get('7')).toEqual(['run', 'tip']);
  },
);

test('a repeat that is older than any key of a run is rejected', async () => {
  const { world, jobs, effects, send, skip, loseResponses } = await open('the fetch client', undefined);
  const endless = { timeoutMs: Infinity };
  for (const id of ['note', 'cancel']) await world.settle(jobs.get(id).start(5));
  const replies = await loseResponses(() => [
    send('job.run', 'run', 1, endless),
    send('job.note', 'note', undefined, endless),
    send('job.cancel', 'cancel', undefined, endless),
  ]);
  await skip(13 * 60 * minuteMs);
  for (const id of ['note', 'cancel']) await world.settle(jobs.get(id).start(600));
  world.internet.only = 'a';
  expect(await world.settle(Promise.all(replies))).toEqual(replies.map(() => 'ACTOR_KEY_EXPIRED'));
  expect(['run', 'note', 'cancel'].map((id) => effects.get(id)?.join())).toEqual([
    'run',
    'run,note,run',
    'run,undo,run',
  ]);
});

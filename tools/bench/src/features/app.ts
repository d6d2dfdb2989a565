// The application whose features are measured. Its handlers and steps do no work of their own.
import { chat } from '@actor/ai';
import { defineApp } from '@actor/cluster';
import { ask, durable, message, protocol, tell, view } from '@actor/core';
import { callEveryMatch, fairQueue, feed, manyEntities, mutex, oneAtATime } from '@actor/patterns';
import { type Run, workflow, workflows } from '@actor/workflow';
import { convertToModelMessages, simulateReadableStream, streamText } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { z } from 'zod';
import { recordArrival } from './arrivals.ts';

export const range = (count: number): number[] => Array.from({ length: count }, (_, at) => at);
export const listOf = (count: number) =>
  range(count).map((id) => ({ id, text: `item number ${id}`, changes: 0 }));

/** The number of entities that are loaded before the first workload. */
export const loadedCount = 100;
export const loadedId = (at: number): string => `loaded-${at % loadedCount}`;

export const Box = protocol('box', {
  add: ask(z.number(), z.number()),
  fill: ask<number>(),
  change: ask<number>(),
  remind: ask<number>(),
  send: ask<string[]>(),
  arrive: tell(),
  list: view<void, ReturnType<typeof listOf>>(),
});
const box = durable(Box, {
  state: () => ({ total: 0, list: listOf(0) }),
  on: {
    add: ({ state }, amount) => (state.total += amount),
    fill: ({ state }, count) => void (state.list = listOf(count)),
    change({ state }, at) {
      const item = state.list[at];
      if (item !== undefined) item.changes += 1;
    },
    remind: (ctx, atMs) => ctx.remind('arrive', { at: new Date(atMs) }, message('arrive')),
    send(ctx, ids) {
      for (const id of ids) ctx.outbox(Box, id).tell.arrive();
    },
    arrive(ctx) {
      ctx.state.total += 1;
      ctx.afterCommit(recordArrival);
    },
  },
  views: { list: ({ state }) => state.list },
});

const device = durable(protocol('device', { assign: ask<string>(), install: ask<string>() }), {
  state: () => ({ tenant: '', firmware: 'v1' }),
  on: {
    assign: ({ state }, tenant) => void (state.tenant = tenant),
    install: ({ state }, firmware) => void (state.firmware = firmware),
  },
});

const Job = protocol('job', { run: ask<{ key?: string; isLimited?: boolean }>() });
const job = workflow(Job, (run, { isLimited }) =>
  run.step('work', recordArrival, { limit: isLimited === true ? { name: 'ten', atOnce: 10 } : undefined }),
);

const Holder = protocol('holder', { run: ask<{ semaphore: 'fairQueue' | 'mutex'; key: string }>() });
const semaphores = {
  fairQueue: fairQueue('fair', { workflows: [Holder], atOnce: 10 }),
  mutex: mutex('mutex', { workflows: [Holder] }),
};
const holder = workflow(Holder, (run, { semaphore, key }) =>
  semaphores[semaphore].hold(run, 'slot', key, () => run.step('work', recordArrival)),
);

export type Action = 'step' | 'child' | 'call' | 'message';
const Loop = protocol('loop', {
  run: ask<{ action: Action; count: number; isParallel: boolean }>(),
  go: tell(),
});
const actions: Record<
  Action,
  (run: Run<typeof Loop.messages>, name: string, at: number) => Promise<unknown>
> = {
  step: (run, name, at) => run.step(name, () => at),
  child: (run, name) => run.child(name, Job, {}),
  call: (run, name, at) => run.entities(Box).get(loadedId(at)).ask.add(1, { name }),
  message: (run) => run.until('go'),
};
const loop = workflow(Loop, async (run, { action, count, isParallel }) => {
  const act = (at: number) => actions[action](run, `${action} ${at}`, at);
  if (isParallel) await Promise.all(range(count).map(act));
  else for (const at of range(count)) await act(at);
});

/** Returns a model that answers with 200 words, without a delay. */
export const mockModel = (): MockLanguageModelV4 =>
  new MockLanguageModelV4({
    doStream: {
      stream: simulateReadableStream({
        initialDelayInMs: null,
        chunkDelayInMs: null,
        chunks: [
          { type: 'text-start', id: '0' },
          ...range(200).map((at) => ({ type: 'text-delta' as const, id: '0', delta: `word${at} ` })),
          { type: 'text-end', id: '0' },
          {
            type: 'finish',
            finishReason: { unified: 'stop', raw: 'stop' },
            usage: {
              inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
              outputTokens: { total: 1, text: 1, reasoning: 0 },
            },
          },
        ],
      }),
    },
  });
const Chat = chat('chat', async (turn) =>
  streamText({ model: turn.model(mockModel()), messages: await convertToModelMessages(turn.messages) }),
);

export const app = defineApp((cluster) => {
  const devices = manyEntities(cluster, device, {
    index: { fields: ({ tenant, firmware }) => ({ tenant, firmware }), lists: [['tenant']] },
  });
  for (const semaphore of Object.values(semaphores)) semaphore.host(cluster);
  return {
    boxes: cluster.entities(box),
    devices,
    rollouts: callEveryMatch(cluster, devices, { name: 'rollout', call: 'install' }),
    jobs: workflows(cluster, job),
    holders: workflows(cluster, holder),
    loops: workflows(cluster, loop),
    queues: oneAtATime('queue', { workflow: Job, by: ({ key = '' }) => key }).host(cluster),
    logs: feed<string>('log', { keepMs: 3_600_000 }).host(cluster),
    chats: Chat.host(cluster),
  };
});

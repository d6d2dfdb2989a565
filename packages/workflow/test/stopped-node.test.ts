// A timer that outlives its node keeps the process from exiting.

import { ask, protocol, type StateStore, type Timer } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow } from '../src/index.ts';
import { ids, never, World } from './world.ts';

const Mail = protocol('job', { run: ask<string, string>() });

test.each([false, true].flatMap((batched) => [false, true].map((hangs) => ({ batched, hangs }))))(
  'a node that stops during a step leaves no timer (batched: $batched, the store hangs: $hangs)',
  async ({ batched, hangs }) => {
    const world = new World();
    let isHanging = false;
    const store = (): StateStore => {
      const inner = world.store('a')();
      return {
        ...inner,
        save: (...given) => (isHanging ? never() : inner.save(...given)),
        append: (...given) => (isHanging ? never() : inner.append(...given)),
      };
    };
    const send = (to: string) => (to === '0' ? world.sleep(500).then(() => 'sent') : never());
    const mail = workflow(Mail, (run, to) => run.step('send', () => send(to)), { batched });
    const jobs = await world.node('a', mail, { store, stepsMax: 3, stopTimeoutMs: 60_000 });

    const { runtime } = world.cluster('a').system;
    const after = runtime.after.bind(runtime);
    const pending = new Set<Error>();
    runtime.after = (ms, body): Timer => {
      const origin = new Error(`a timer of ${ms} ms`);
      pending.add(origin);
      const timer = after(ms, () => (pending.delete(origin), body()));
      return { cancel: () => (pending.delete(origin), timer.cancel()) };
    };

    const runIds = await world.settle(Promise.all(ids(5).map((to) => jobs.enqueue(to))));
    await world.pass(100);
    isHanging = hangs;
    await world.pass(1_000);
    // These requests wait for the hanging writes, so that the entities can't stop in time and are killed.
    for (const id of runIds)
      void jobs
        .get(id)
        .status()
        .catch(() => {});
    await world.pass(100);
    await world.settle(world.cluster('a').stop({ deadlineMs: 2_000 }));
    // A call that the store never answers ends with its own timeout.
    await world.pass(hangs ? 11_000 : 1_000);
    expect([...pending].map(({ stack }) => stack)).toEqual([]);
  },
);

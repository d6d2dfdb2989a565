// Tests what the handler of an entity may do to a run through the workflow's handle.

import { ask, durable, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { workflow, workflows } from '../src/index.ts';
import { Job, World } from './world.ts';

test('a handler can read a run, and change it only with an id or a key', async () => {
  const Desk = protocol('desk', { act: ask<void, unknown>(), add: ask<void, number>() });
  let action: () => Promise<unknown>;
  const desk = durable(Desk, {
    state: () => ({ n: 0 }),
    on: { act: async () => action(), add: (ctx) => (ctx.state.n += 1) },
  });
  const job = workflow(Job, async (run) => {
    const { payload } = await run.until('note');
    return `${payload} ${await run.step('add', (): Promise<number> => desks.get('other').ask.add())}`;
  });
  const world = new World({ hasOutbox: true });
  const { desks, jobs } = await world.start('a', (cluster) => {
    const hosting = { store: world.store('a'), stateLoss: 'accepted' } as const;
    return { desks: cluster.entities(desk, hosting), jobs: workflows(cluster, job, hosting) };
  });
  const inHandler = (body: () => Promise<unknown>): Promise<unknown> => {
    action = body;
    return world.settle(desks.get('main').ask.act());
  };
  const run = jobs.get('1');
  expect(await inHandler(() => run.start('input'))).toMatchObject({ started: true });
  expect(await inHandler(() => run.status())).toMatchObject({ state: 'waiting' });
  for (const change of [
    () => run.tell.note('without a key'),
    () => run.cancel(),
    () => run.start('again', { replace: true }),
    () => run.delete(),
    () => jobs.enqueue('input'),
    () => jobs.startAll(['input']),
  ])
    await expect(inHandler(change)).rejects.toThrow(/entity:\/\/job\/.* rejected .*entity:\/\/desk\/main/);
  await inHandler(() => jobs.startAll(['input'], { key: 'a' }));
  await inHandler(() => run.tell.note('with a key', { key: 'a' }));
  expect(await inHandler(() => run.result())).toBe('with a key 1');
});

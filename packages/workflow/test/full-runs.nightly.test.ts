// Tests runs whose inbox and outbox backlog are filled to their limits.

import { expect, test } from 'vitest';
import { WorkflowNode } from '../src/worker/workflow-node.ts';
import { FeedWorld } from './feed-world.ts';
import { jobOf } from './wallet-world.ts';
import { day, Job, World } from './world.ts';

const sleeper = jobOf((run) => run.sleep('nap', day));

test('a cancellation is accepted and ends its run although the backlog is full', async () => {
  const world = new FeedWorld();
  await world.boot(sleeper);
  await world.send({ start: '' }, 38);
  for (let left = 20; left > 0; left -= 1) await world.send({ empty: 500 });
  await expect(world.send(1)).rejects.toMatchObject({ code: 'ACTOR_MAILBOX_FULL' });
  await world.send({ cancel: 'stop' });
  expect(await world.read()).toMatchObject({ ends: ['stop'] });
});

test('the messages that have waited for a full run follow soon after it makes room', async () => {
  const world = new FeedWorld();
  await world.boot(
    jobOf(async (run) => {
      await run.sleep('nap', 60_000);
      for (let left = 200; left > 0; left -= 1) await run.until('note').then(() => run.sleep('work', 50));
    }),
  );
  await world.send({ start: '' }, 200);
  await world.pass(125_000);
  expect(await world.read()).toEqual({ acks: [], ends: ['done'], failures: {} });
});

test("a parent's cancellation keeps a child from starting although early messages have filled its id", async () => {
  const world = new World();
  await world.node('a', sleeper);
  const ref = world.cluster('a').entities(Job).get('child');
  for (let at = 0; at < 1_000; at += 1) ref.tell.note('');
  await world.pass(10_000);
  const { ask } = WorkflowNode.of(world.cluster('a')).getRunRef('job', 'child');
  await world.settle(ask['workflow-cancel']({ parentKey: 'key' }));
  const start = ask['workflow-start']({ input: '', parent: { workflow: 'job', id: 'parent', key: 'key' } });
  await expect(world.settle(start)).rejects.toMatchObject({ refusal: { name: 'WORKFLOW_CANCELLED' } });
});

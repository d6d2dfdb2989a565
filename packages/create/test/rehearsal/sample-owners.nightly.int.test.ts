import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, tell } from '@actor/core';
import { rehearse } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { exportAfter } from './exports.int.ts';

test('a sampled rehearsal imports the entity that awaits the end of each of its runs, because a run may refer to its data', async () => {
  const Task = protocol('task', { run: ask() });
  const owner = durable(protocol('owner', { open: ask(), ended: tell<unknown>() }), {
    state: () => ({ isOpen: false }),
    on: {
      open(ctx) {
        ctx.state.isOpen = true;
        if (ctx.entityId.endsWith('7')) ctx.outbox(Task, ctx.entityId).start(undefined, { onEnd: 'ended' });
      },
      ended: ({ state }) => expect(state.isOpen).toBe(true),
    },
  });
  const app = defineApp((cluster) => {
    workflows(
      cluster,
      workflow(Task, (run) => run.sleep('wait', 86_400_000)),
    );
    return cluster.entities(owner);
  });
  const file = await exportAfter(app, async (cluster) => {
    for (let at = 0; at < 50; at += 1) await cluster.app.get(`o${at}`).ask.open();
  });
  const { tried, causes } = await rehearse({ host: app, file, sampleMaxBytes: 20_000 });
  expect([tried.runs, tried.entities < 20, causes]).toEqual([5, true, []]);
});

// Retry windows: a step that always fails ends, and none of its attempts starts after the window.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import type { Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const withinMs = 8_000;
const clockSkewMs = 1_000;

const webhook = workflow(
  protocol('webhook', { run: ask<string>() }),
  (run, text, post: (key: string) => void) =>
    run
      .step(
        'post',
        ({ key }) => {
          post(key);
          // The run lists its failed attempts, so an erasure must reach this text too.
          throw new Error(`The receiver is down: ${text}`);
        },
        { retry: { withinMs, minMs: 3_000, exhausted: 'throw' } },
      )
      .catch(() => {}),
);

export const retryWindows: Row = {
  feature: 'retry windows',
  expectedErrors: { always: [/webhook\/.*(The receiver is down|withinMs has passed)/] },
  create(world) {
    const attempts: { readonly id: string; readonly key: string; readonly atMs: number }[] = [];
    return {
      entityOf: ({ id }) => ({ type: 'webhook', id }),
      hostEarlier: () => ({}),
      host(cluster) {
        const args = (id: string) => (key: string) => void attempts.push({ id, key, atMs: world.now() });
        const webhooks = workflows(cluster, webhook, { args });
        return {
          call: ({ user, id, text }) => webhooks.get(id).start(text, { subject: user }),
          remove: (call) => removeRun(webhooks, call),
          erase: (user) => eraseRuns(user, webhooks),
          async check(user, calls) {
            await assertRunsEnded(user, webhooks);
            // A restored run may be from before its first attempt.
            for (const call of calls.filter(({ reset }) => reset?.by !== 'restore' && reset?.by !== 'backup'))
              for (const { key, atMs } of attempts.filter(({ id }) => id === call.id)) {
                const afterMs = atMs - attempts.find((first) => first.key === key)!.atMs;
                assert(afterMs <= withinMs + clockSkewMs, `${call.id} was attempted after ${afterMs} ms`);
              }
          },
        };
      },
    };
  },
};

// Steps: every execution has the same key, and a process doesn't repeat a step that it has finished.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { sleepOn } from '@actor/testkit';
import { type StepContext, workflow, workflows } from '@actor/workflow';
import { Provider } from '../provider.ts';
import type { Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

const upload = workflow(
  protocol('upload', { run: ask<string>() }),
  (run, text, send: (text: string, step: StepContext) => Promise<void>) =>
    run.step('send', (step) => send(text, step)),
);

export const steps: Row = {
  feature: 'steps',
  create(world) {
    const provider = new Provider(world);
    const repeatedTexts = new Set<string>();
    return {
      entityOf: ({ id }) => ({ type: 'upload', id }),
      hostEarlier: () => ({}),
      host(cluster) {
        const finishedKeys = new Set<string>();
        const send = async (text: string, { key, signal }: StepContext): Promise<void> => {
          if (finishedKeys.has(key)) repeatedTexts.add(text);
          provider.request(key, text);
          await sleepOn(cluster, 3_000);
          if (!signal.aborted) finishedKeys.add(key);
        };
        const uploads = workflows(cluster, upload, { args: () => send });
        return {
          call: ({ user, id, text }) => uploads.get(id).start(text, { subject: user }),
          remove: (call) => removeRun(uploads, call),
          erase: (user) => eraseRuns(user, uploads),
          async check(user, calls) {
            await assertRunsEnded(user, uploads);
            provider.check(calls);
            for (const { id, text, reset } of calls)
              assert(
                reset?.by === 'restore' || !repeatedTexts.has(text),
                `${id} has repeated its finished step`,
              );
          },
        };
      },
    };
  },
};

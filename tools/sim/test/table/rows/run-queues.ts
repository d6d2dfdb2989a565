// Queues of runs: `oneAtATime` runs each input once and in order, and `debounce` ends with the newest.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { debounce, oneAtATime } from '@actor/patterns';
import { workflow, workflows } from '@actor/workflow';
import { assertOrder, assertTexts, type Bounds } from '../model.ts';
import type { Call, Row } from '../row.ts';
import { assertRunsEnded, eraseRuns } from '../runs.ts';

/** An input can run before it is lost, and again if a backup has it as waiting. */
const timesRun = ({ outcome, reset, isRepeatedLate }: Call): Bounds => [
  outcome === 'stored' ? 1 : 0,
  isRepeatedLate === true || reset?.by === 'backup' ? 2 : 1,
];

function queueRow(
  feature: string,
  type: string,
  define: typeof oneAtATime,
  checkLog: (log: readonly string[], calls: readonly Call[]) => void,
): Row {
  const Job = protocol(`${type}-job`, { run: ask<Pick<Call, 'user' | 'text'>>() });
  const Queue = define(type, { workflow: Job, by: ({ user }) => user });
  return {
    feature,
    restoreRefusal: /the next run would not wait|could run after a newer one/,
    create({ scale }) {
      const done = new Map<string, Pick<Call, 'user' | 'text'>>();
      const job = workflow(Job, async (run, input) => {
        await run.step('work', ({ key }) => void done.set(key, input));
        await run.sleep('rest', 4_000 / scale);
      });
      return {
        entityOf: ({ user }) => ({ type, id: user }),
        hostEarlier(cluster) {
          workflows(cluster, job);
          return {};
        },
        host(cluster) {
          const [jobs, queue] = [workflows(cluster, job), Queue.host(cluster)];
          return {
            call: ({ user, id, text }) => queue.add({ user, text }, { key: id, subject: user }),
            async remove({ user }) {
              await queue.clear(user);
              const { runId } = await queue.status(user).get();
              if (runId === undefined) return;
              await (user === 'ada' ? queue.cancel(runId) : jobs.get(runId).delete({ cancel: true }));
            },
            async erase(user) {
              await queue.erase({ startedBy: user });
              await eraseRuns(user, jobs);
            },
            async check(user, calls) {
              checkLog(
                [...done.values()].filter((one) => one.user === user).map(({ text }) => text),
                calls,
              );
              await assertRunsEnded(user, jobs);
              const { waiting, runId } = await queue.status(user).get();
              assert(waiting === 0 && runId === undefined, `${waiting} inputs wait for ${runId}`);
            },
          };
        },
      };
    },
  };
}

export const orderedQueues = queueRow('oneAtATime', 'lane', oneAtATime, (log, calls) => {
  assertTexts('the log', log, calls, timesRun);
  assertOrder('the log', log, calls);
});

export const debounces = queueRow(
  'debounce',
  'draft',
  (name, options) => debounce(name, { ...options, waitMs: 2_000 }),
  (log, calls) => {
    assertTexts('the log', log, calls, (call) => [0, timesRun(call)[1]]);
    const newest = calls.at(-1);
    if (newest?.outcome === 'stored') assert.equal(log.at(-1), newest.text, `${newest.id} has not run last`);
  },
);

// Locks and fair queues: every run gets a slot, a user's runs never share one, and no slot leaks.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { fairQueue, mutex } from '@actor/patterns';
import { workflow, workflows } from '@actor/workflow';
import { assertTexts, timesOutside } from '../model.ts';
import { Provider } from '../provider.ts';
import type { Call, Row } from '../row.ts';
import { assertRunsEnded, eraseRuns, removeRun } from '../runs.ts';

function semaphoreRow(
  feature: string,
  type: string,
  define: typeof mutex,
  idOf: (call: Call) => string,
): Row {
  const Job = protocol(`${type}-job`, { run: ask<Pick<Call, 'user' | 'text'>>() });
  const Slots = define(type, { workflows: [Job] });
  return {
    feature,
    restoreRefusal: /runs hold its slots/,
    create(world) {
      const [provider, ends] = [new Provider(world), new Provider(world)];
      const holdMs = 2_500 / world.scale;
      const isRestore = world.operation === 'restore';
      const job = workflow(Job, (run, { user, text }) =>
        Slots.hold(run, 'slot', user, async () => {
          await run.step('work', ({ key }) => provider.request(key, text), {
            limit: { name: `${type} of ${user}`, perSecond: 2 * world.scale },
          });
          await run.sleep('hold', holdMs);
          await run.step('end', ({ key }) => ends.request(key, text));
        }),
      );
      return {
        entityOf: (call) => (isRestore ? { type, id: idOf(call) } : { type: Job.name, id: call.id }),
        hostEarlier(cluster) {
          define(type, { workflows: [] }).host(cluster);
          return {};
        },
        host(cluster) {
          const [jobs, slots] = [workflows(cluster, job), Slots.host(cluster)];
          return {
            call: ({ user, id, text }) => jobs.get(id).start({ user, text }, { subject: user }),
            remove: (call) => removeRun(jobs, call),
            erase: (user) => eraseRuns(user, jobs),
            async check(user, calls) {
              await assertRunsEnded(user, jobs);
              const texts = calls.flatMap((call) => provider.timesOf(call).map(() => call.text));
              assertTexts('the provider', texts, calls, isRestore ? () => [1, 1] : timesOutside);
              const timesAt = (source: Provider) =>
                calls.flatMap((call) => (call.reset ? [] : source.timesOf(call))).sort((a, b) => a - b);
              const endTimes = [0, ...timesAt(ends)];
              assert(
                timesAt(provider).every((atMs, at) => atMs >= (endTimes[at] ?? Infinity)),
                `two runs of ${user} have shared a slot`,
              );
              assert.deepEqual(await slots.status(user).get(), { holders: [], waiting: 0 });
            },
          };
        },
      };
    },
    expectedErrors: { rollback: [new RegExp(`to the workflows of "${type}"`)] },
  };
}

export const mutexes = semaphoreRow('mutex', 'vault', mutex, ({ user }) => user);
export const fairQueues = semaphoreRow(
  'fairQueue',
  'dock',
  (name, options) => fairQueue(name, { ...options, atOnce: 2 }),
  () => 'all',
);

// Work with a subject: all users share one sender, one receiver and one queue, so `eraseWork` must pick a user's
// reminders, messages, inputs and runs out of them. Everything else takes effect once, and in order.
import assert from 'node:assert/strict';
import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { oneAtATime } from '@actor/patterns';
import { sleepOn } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { hostWithoutFeature } from '../earlier-code.ts';
import { Provider } from '../provider.ts';
import type { Row, User } from '../row.ts';

/** The rows share a cluster, and each erases its own data. */
const subjectOf = (user: User): string => `customer-${user}`;

const Notify = protocol('notify', { run: ask<string>() });
const Notifications = oneAtATime('notifications', { workflow: Notify, by: () => 'all' });
const Sorter = protocol('sorter', { sort: tell<string>() });
const sorter = durable(Sorter, {
  state: (_: { work: () => Promise<void> }) => ({}),
  on: {
    async sort(ctx, text) {
      await ctx.args.work();
      Notifications.add(ctx, text, { subject: ctx.statedSubject });
    },
  },
});
const Desk = protocol('desk', {
  file: ask<{ name: string; text: string; subject: string }>(),
  follow: tell<string>(),
});
const desk = durable(Desk, {
  state: (_: Provider) => ({}),
  on: {
    file(ctx, { name, text, subject }) {
      ctx.outbox(Sorter, 'all').tell.sort(text, { subject });
      ctx.remind(name, { afterMs: 7_000 }, message('follow', text), { subject });
    },
    follow: (ctx, text) => ctx.args.request(text, text),
  },
});

const isShared = 'Its entities belong to no user. The rows of the outbox, reminders and queues cover this.';

export const subjects: Row = {
  feature: 'subjects',
  notApplicable: { restore: isShared, removal: isShared },
  create(world) {
    const [followUps, notified] = [new Provider(world), new Provider(world)];
    return {
      entityOf: () => ({ type: 'desk', id: 'all' }),
      hostEarlier: (cluster) => hostWithoutFeature(cluster, 'desk', () => ({})),
      host(cluster) {
        // Slow handlers and runs keep work in each place during the operation.
        const work = (ms: number) => sleepOn(cluster, ms / world.scale);
        const notify = workflow(Notify, (run, text) =>
          run.step('post', () => work(700).then(() => notified.request(text, text))),
        );
        workflows(cluster, notify);
        Notifications.host(cluster);
        cluster.entities(sorter, { args: () => ({ work: () => work(500) }) });
        const desks = cluster.entities(desk, { args: () => followUps, passivateAfterMs: 2_000 });
        return {
          call: ({ user, id, text }) =>
            reliable(desks.get('all')).ask.file({ name: id, text, subject: subjectOf(user) }, { key: id }),
          remove: () => assert.fail(isShared),
          erase: (user) => cluster.eraseWork(subjectOf(user)),
          async check(user, calls) {
            followUps.check(calls);
            notified.check(calls);
            const times = calls.flatMap((call) => notified.timesOf(call));
            assert.deepEqual(
              times,
              times.toSorted((a, b) => a - b),
              `the work of ${user} is out of order`,
            );
            for await (const item of cluster.findWork(subjectOf(user)))
              assert(item.kind === 'run' && item.state === 'done', `${JSON.stringify(item)} is pending`);
          },
        };
      },
    };
  },
};

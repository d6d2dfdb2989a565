// Schedules: each scheduled time starts at most one run, and a schedule goes on with the input that was set last.
import assert from 'node:assert/strict';
import { ask, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { assertLatest } from '../model.ts';
import type { Row } from '../row.ts';
import { eraseRuns, removeRun } from '../runs.ts';

interface Mail {
  readonly user: string | undefined;
  readonly text: string;
  readonly scheduledMs: number;
}

const periodMs = 15_000;
const digest = workflow(
  protocol('digest', { run: ask<string>() }),
  (run, text, mailsByKey: Map<string, Mail>) =>
    run.step(
      'send',
      ({ key }) => void mailsByKey.set(key, { user: run.startedBy, text, scheduledMs: run.scheduledMs! }),
    ),
);

export const schedules: Row = {
  feature: 'schedules',
  create({ now, operation }) {
    const mailsByKey = new Map<string, Mail>();
    return {
      entityOf: ({ user }) => ({ type: 'digest', id: user }),
      hostEarlier: () => ({}),
      host(cluster) {
        const digests = workflows(cluster, digest, { args: () => mailsByKey });
        return {
          call: ({ user, text }) =>
            digests.get(user).every({ cron: '*/15 * * * * *' }, text, { subject: user }),
          remove: ({ user }) => removeRun(digests, { user, id: user }),
          erase: (user) => eraseRuns(user, digests),
          async check(user, calls) {
            const mails = [...mailsByKey.values()].filter((mail) => mail.user === user);
            assertLatest(
              'the latest run',
              mails.findLast(({ scheduledMs }) => scheduledMs > now() - periodMs - 1_000)?.text,
              calls,
            );
            const times = mails.map(({ scheduledMs }) => scheduledMs);
            // A backup lacks the runs that have started since.
            if (operation !== 'backup')
              assert.equal(new Set(times).size, times.length, 'one time has two runs');
          },
        };
      },
    };
  },
};

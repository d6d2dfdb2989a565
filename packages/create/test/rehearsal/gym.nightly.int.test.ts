// Deploys twelve mistakes onto the data of a gym. Eight fail the rehearsal, and its report ends with the harm of the others.

import { rehearse } from '@actor/testkit';
import { expect, test } from 'vitest';
import { formatReport } from '../../../testkit/src/rehearsal/report.ts';
import { exportAfter, failureOf } from './exports.int.ts';
import { fillGym, gym, type Mistake } from './gym.ts';

async function rehearseWith(mistake?: Mistake) {
  const file = await exportAfter(gym().host, fillGym);
  return rehearse({ ...gym(mistake), file, skipMs: 11 * 86_400_000 });
}

test('the unchanged gym passes, and the report shows one fee for each member', async () => {
  const report = await rehearseWith();
  expect(report.data[0]?.deliveries).toMatchObject({ fee: 6, addPoints: 2 });
  expect(formatReport(report, 20)).toContain(`
    the run: cents: 6 changed, sum from 60,000 to 42,000
    the run: points: 2 changed, sum from 42 to 52
    the run: paidUntil: 6 changed
    the run: invoices[].cents: 6 added, sum from 6,000 to 24,000
    the run has not changed: club, plan
`);
  expect(report.data[0]).toMatchObject({ type: 'member', stored: 6, changed: 6, deleted: 0, migrations: [] });
  expect([report.notTried, formatReport(report, 20)]).toEqual([[], expect.stringMatching(/no problem\.$/)]);
});

test.each<[Mistake, object]>([
  ['an ask is renamed, and open runs call it', { type: 'bonus', code: 'ACTOR_UNKNOWN_MESSAGE' }],
  ["a schedule's input lacks a new field", { type: 'report', message: expect.stringContaining('format') }],
  [
    'queued inputs lack a new field',
    { type: 'outgoing', message: expect.stringContaining('could not start') },
  ],
  ['a queue is renamed', { kind: 'unreadable', type: 'outgoing' }],
  ["a total's value becomes a fraction", { type: 'member', message: expect.stringContaining('integer') }],
  ["a reminder's payload changes", { kind: 'lost-value', type: 'member', at: 'cents' }],
  ["an undo reads a new shape of its step's result", { kind: 'undo', steps: ['charge'], code: 'TypeError' }],
  ['a collection is renamed', { kind: 'collection', type: 'member', at: 'invoices' }],
])('the rehearsal fails if %s', async (mistake, cause) => {
  expect((await failureOf(rehearseWith(mistake))).causes).toContainEqual(expect.objectContaining(cause));
});

test.each<[Mistake, string]>([
  ['a migration resets every balance', 'migrate: cents: 6 changed, sum from 60,000 to 0'],
  ['an expiry is given in seconds', '6 of 6 deleted'],
  ['an enum value is renamed', 'unchanged after a reminder: fee (4)'],
  ['a nullable field changes from string to number', 'the run: paidUntil: 6 changed, ISO date to string'],
])('the report ends with the harm if %s', async (mistake, line) => {
  const [, end] = formatReport(await rehearseWith(mistake), 20).split('Check that you intend this:\n');
  expect(end?.replaceAll(/totals-report \(\d\), /g, '')).toContain(`  member: ${line}`);
});

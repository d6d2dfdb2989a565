import { expect, test } from 'vitest';
import { parse } from './parsing.ts';
import { idsWithResult } from '../src/page/bulk.ts';
import { applyBulkAction, type SendRunMessage } from '../src/page/run-actions.ts';

const runs = { kind: 'order', ids: Array.from({ length: 100 }, (_, at) => `${at}`) };
const retry = { name: 'retry', allowsStepsAfterFailure: false } as const;
const options = { signal: new AbortController().signal, describeError: String };
const stuck = { kind: 'answered', answer: { state: 'stuck' } } as const;

test('a bulk action has at most four requests in flight', async () => {
  let [inFlight, most] = [0, 0];
  const call: SendRunMessage = async () => {
    most = Math.max(most, (inFlight += 1));
    await Promise.resolve();
    inFlight -= 1;
    return stuck;
  };
  expect(idsWithResult(await applyBulkAction(call, runs, retry, options), 'applied')).toEqual(runs.ids);
  expect(most).toBe(4);
});

test('a bulk action stops when the endpoint keeps failing, and reports every run as failed', async () => {
  let calls = 0;
  const call: SendRunMessage = () => Promise.reject(new Error(`down ${(calls += 1)}`));
  const results = await applyBulkAction(call, runs, retry, options);
  expect(calls).toBeLessThan(25);
  expect(idsWithResult(results, 'failed')).toEqual(runs.ids);
  expect(results.at(-1)).toMatchObject({ why: 'Not attempted: 20 requests in a row failed.' });
});

test('an aborted bulk retry finishes its requests in flight and does not attempt the remaining workflow runs', async () => {
  const stop = new AbortController();
  const results = await applyBulkAction(async () => stuck, runs, retry, {
    ...options,
    signal: stop.signal,
    onProgress: () => stop.abort(),
  });
  expect(idsWithResult(results, 'applied')).toHaveLength(4);
  expect(results.at(-1)).toMatchObject({ why: 'Not attempted: the action was stopped.' });
});

test('a bulk cancel skips a run that is no longer in the listed state', async () => {
  const sent: string[] = [];
  const call: SendRunMessage = async ({ message }) => {
    sent.push(message);
    return { kind: 'answered', answer: { state: 'running' } };
  };
  const cancel = { name: 'cancel', why: 'late', onlyIfState: 'stuck' } as const;
  expect(await applyBulkAction(call, { kind: 'order', ids: ['7'] }, cancel, options)).toMatchObject([
    { is: 'skipped' },
  ]);
  expect(sent).toEqual(['workflow-status']);
});

test.each([
  ['workflows cancel order 7 --all', '--all takes no ID'],
  ['workflows cancel order --all --error=', '--error needs a value'],
  ['workflows list order --state=done --error=money', 'has no error'],
  ['workflows cancel order --all --limit=5', "unknown option '--limit"],
  ['workflows cancel order --all --state=done', "'done' is invalid"],
  ['workflows retry order 7 --error=bank', '--error needs --all'],
  ['workflows retry order', 'Pass an ID, or --all'],
  ['workflows list order --state=failed', 'Allowed choices are stuck,'],
  ['workflows list order --limit=0', 'must be an integer from 1'],
  ['workflows retry order 7 --dry-run', '--dry-run needs --all'],
  ['workflows retry order --all --step=', '--step needs a value'],
  ['workflows retry order --all --since=', '--since needs a value'],
  ['workflows list order --since=1h --before=2h', '"since" must be earlier'],
  ['workflows list order --message=credit', "unknown option '--message"],
  ['workflows cancel order --all --yes --token --dry-run', '--token needs a value'],
  ['workflows cancel order --all --yes --reason --dry-run', '--reason needs a value'],
  ['workflows retry order --all --since=noon', '"since" must be a time'],
  ['work list ada --kind=run', '--kind needs --failed'],
  ['outbox retry account 1.a --all', '--all takes no ID'],
  ['outbox retry account 1.a --dry-run', '--dry-run needs --all'],
  ['outbox retry account --all --step=pay', "unknown option '--step"],
  ['outbox retry account --all --type=mail', "unknown option '--type"],
  ['outbox delete account --all', "unknown option '--all'"],
  ['status --dry-run', "unknown option '--dry-run"],
  ['workflows --error=bank', "unknown option '--error"],
])('the command "%s" is a usage error', async (line, why) => {
  expect(await parse(line.split(' '))).toEqual({ code: 2, stderr: expect.stringContaining(why) });
});

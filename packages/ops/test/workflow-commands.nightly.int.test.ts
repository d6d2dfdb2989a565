// Tests paging, the error filter and bulk actions of the `workflows` command.

import { ask, memoryStateStore, protocol } from '@actor/core';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { run } from '../src/cli/run.ts';
import { startNodeWithStuckRuns } from './many-runs.int.ts';
import { authenticate, startShopNode } from './shop.int.ts';

/**
 * Runs a `workflows` subcommand. `answers` are the user's replies to confirmation prompts, and without them
 * the command runs non-interactively.
 */
async function command(
  url: string,
  line: string,
  { as = 'ann', answers }: { as?: string; answers?: boolean[] } = {},
) {
  const captured = { out: '', stderr: '', questions: [] as string[] };
  const code = await run(['workflows', ...line.split(' ')], {
    env: { ACTOR_OPS_URL: url, ACTOR_OPS_TOKEN: as },
    signal: new AbortController().signal,
    screen: undefined,
    print: (text) => void (captured.out += text),
    printError: (text) => void (captured.stderr += text),
    confirm:
      answers && (async (question) => captured.questions.push(question) > 0 && answers.shift() === true),
  });
  return { code, ...captured };
}

async function pages(url: string, options: string): Promise<readonly (readonly number[])[]> {
  const all: number[][] = [];
  let after = '';
  for (;;) {
    const { out } = await command(url, `list invoice --json ${options}${after}`, { as: 'bob' });
    const { runs, next } = JSON.parse(out) as { runs: { id: string }[]; next?: string };
    all.push(runs.map(({ id }) => Number(id)));
    if (next === undefined) return all;
    after = ` --after=${next}`;
  }
}

test('workflows list pages through the runs, with or without an error filter', async () => {
  const { url } = await startNodeWithStuckRuns(60);
  const newestFirst = Array.from({ length: 60 }, (_, at) => 59 - at);
  expect(await pages(url, '--state=stuck')).toEqual([newestFirst.slice(0, 50), newestFirst.slice(50)]);
  expect(await pages(url, '--all')).toEqual([newestFirst]);
  const matching = newestFirst.filter((id) => id % 3 === 0);
  expect(await pages(url, '--error=BANK --limit=8')).toEqual([
    matching.slice(0, 8),
    matching.slice(8, 16),
    matching.slice(16),
  ]);
  expect(await command(url, 'list invoice --limit=1')).toMatchObject({
    out: expect.stringMatching(/invoice +59 .* no paper/),
    stderr: expect.stringContaining('--after='),
  });
});

test("the --error and --step filters are rejected if the workflow's `inspect` option redacts its errors", async () => {
  const { url, retried } = await startNodeWithStuckRuns(3, () => ({}));
  for (const line of [
    'list invoice --error=bank',
    'list invoice --step=pay',
    'retry invoice --all --yes --error=bank',
  ])
    expect(await command(url, line)).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('hides its errors'),
    });
  expect(retried).toEqual([]);
});

test('the step, error and time filters combine, and --dry-run lists their matches without retrying any', async () => {
  const { url, retried } = await startNodeWithStuckRuns(30);
  const [since, before] = [6, 24].map((ms) => new Date(ms).toISOString());
  const filter = `--step=pay --error=bank --since=${since} --before=${before}`;
  expect(await pages(url, `${filter} --limit=2`)).toEqual([[18, 12], [6]]);
  expect(await pages(url, `--since=${before} --limit=4`)).toEqual([
    [29, 28, 27, 26],
    [25, 24],
  ]);
  expect(await pages(url, '--since=2h')).toEqual([[]]);
  expect(await command(url, `retry invoice --all --dry-run --yes ${filter}`, { as: 'bob' })).toMatchObject({
    code: 0,
    out: expect.stringMatching(
      /^Dry run: would retry 3 stuck runs of invoice at the step "pay" .* 18 .* 12 .* 6 /s,
    ),
  });
  expect(retried).toEqual([]);
  expect((await command(url, `retry invoice --all --yes ${filter}`)).out).toBe('3 retried.\n');
  expect(retried.toSorted()).toEqual(['12', '18', '6']);
});

test('retry --all retries a run only once, even if it is stuck again at once', async () => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(6);
  for (const id of '45') await invoices.get(id).ask.set({ stuckAgainMs: -1 });
  expect(await command(url, 'retry invoice --all --yes')).toMatchObject({
    code: 0,
    out: '5: The run is stuck.\n4: The run is stuck.\n4 retried, 2 stuck again.\n',
  });
  expect(retried.toSorted().join('')).toBe('012345');
});

test('retry --all --yes retries stuck runs, except those that executed further steps after failing', async () => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(12);
  await invoices.get('3').ask.set({ stepsAfterFailure: ['refund'] });
  await invoices.get('6').ask.set({ retryError: 'disk full' });
  expect(await command(url, 'retry invoice --all --error=bank')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('4 stuck runs of invoice with "bank" in the error, add --yes'),
  });
  expect(retried).toEqual([]);

  const first = await command(url, 'retry invoice --all --error=bank --yes --json', { answers: [true] });
  expect(first.code).toBe(1);
  expect(JSON.parse(first.out)).toEqual({
    applied: ['9', '0'],
    skipped: [],
    failed: [{ id: '6', why: expect.stringContaining('disk full') }],
    unconfirmed: [{ id: '3', stepsAfterFailure: ['refund'] }],
    isComplete: true,
  });
  expect(retried.toSorted()).toEqual(['0', '9']);

  const second = await command(url, 'retry invoice --all --yes --allow-steps-after-failure');
  expect(second.out).toMatch(/^6: .*disk full.*\n9 retried, 1 failed.\n$/);
  expect(retried).toContain('3');
});

test('on a terminal, retry --all asks for a separate confirmation for workflow runs that executed more steps after they failed', async () => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(3);
  await invoices.get('1').ask.set({ stepsAfterFailure: ['refund'] });
  await command(url, 'retry invoice --all', { answers: [false] });
  expect(retried).toEqual([]);
  expect(await command(url, 'retry invoice --all', { answers: [true, false] })).toMatchObject({
    code: 1,
    questions: ['Retry 3 stuck runs of invoice?', 'Retry 1 such run anyway?'],
    stderr: expect.stringContaining('1: These steps ran after the failure: "refund".'),
    out: '2 retried, 1 waiting for confirmation.\n',
  });
  expect(await command(url, 'retry invoice --all', { answers: [true, true] })).toMatchObject({
    code: 0,
    out: '1 retried.\n',
  });
});

test('a workflow run that executed more steps after it failed is retried only after confirmation or with --allow-steps-after-failure', async () => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(2);
  for (const id of '01') await invoices.get(id).ask.set({ stepsAfterFailure: ['refund'] });
  for (const answers of [undefined, [false]])
    expect(await command(url, 'retry invoice 0', answers && { answers })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/"refund".*--allow-steps-after-failure/s),
    });
  expect((await command(url, 'retry invoice 0 --yes')).code).toBe(1);
  expect(retried).toEqual([]);
  await command(url, 'retry invoice 0', { answers: [true] });
  await command(url, 'retry invoice 1 --allow-steps-after-failure');
  expect(retried).toEqual(['0', '1']);
});

test('cancel --all cancels the matching runs and stores the reason', async () => {
  const { url, invoices } = await startNodeWithStuckRuns(4);
  expect(await command(url, 'cancel invoice --all --error=paper --reason=late --yes')).toMatchObject({
    code: 0,
    out: '2 cancelled.\n',
  });
  expect(await invoices.count({ where: { state: 'stuck' } })).toBe(2);
  expect(await invoices.get('1').ask['workflow-status']()).toMatchObject({ cancelled: 'late' });
});

test('workflows show prints the input, result and steps of a run, as text or JSON', async () => {
  const { url, cluster } = await startShopNode({ authenticate });
  const parcel = workflow(protocol('parcel', { run: ask<string, string>() }), async (workflowRun, to) => {
    await workflowRun.step('pay', () => ({ cents: 900 }));
    return workflowRun.step('label', () => `For ${to}`);
  });
  const parcels = workflows(cluster, parcel, { store: memoryStateStore(), stateLoss: 'accepted' });
  await parcels.get('a').start('Ada');
  await parcels.get('a').result();
  expect((await command(url, 'show parcel a')).out).toMatch(
    /is done.*\nInput: "Ada"\nResult: "For Ada"\n[^]* pay +done .* \{"cents":900\}\n +label +done /,
  );
  expect(JSON.parse((await command(url, 'show parcel a --json')).out)).toMatchObject({
    state: 'done',
    input: 'Ada',
    result: 'For Ada',
    steps: [{ name: 'pay', state: 'done', result: { cents: 900 } }, { name: 'label' }],
  });
});

test.each([
  ['0', [false], 1, []],
  ['0', [true], 0, ['0']],
  ['0', undefined, 0, ['0']],
  ['0 --allow-steps-after-failure', [false], 1, []],
  ['--all', [true, false], 1, ['2']],
  ['--all', [true, true], 0, ['0', '1', '2']],
  ['--all --yes', [], 1, ['0', '2']],
])('"retry %s" warns of a step that is over a day old (answers: %j)', async (rest, answers, code, ids) => {
  const { url, invoices, retried } = await startNodeWithStuckRuns(3);
  await invoices.get('0').ask.set({ oldSteps: ['pay'] });
  await invoices.get('1').ask.set({ oldSteps: ['ship'], stepsAfterFailure: ['refund'] });
  expect(await command(url, `retry invoice ${rest}`, answers && { answers })).toMatchObject({
    code,
    stderr: expect.stringMatching(/over a day ago: "pay".*forgotten/s),
  });
  expect(retried.toSorted()).toEqual(ids);
});

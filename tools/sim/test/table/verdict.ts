// What must be true after every operation. Each model holds, at the latest once the operator has repaired what `status`
// names. No message waits, no erased user's data remains, and the idle store stops growing.
import assert from 'node:assert/strict';
import { messageOf } from '@actor/core/plugin';
import { jumpClocks } from '../../../../packages/testkit/test/clock-jump.ts';
import type { Cell } from './cell.ts';
import { type Column, dayMs, operations, selectedUsers } from './operations.ts';

const pollMs = 5_000;
const recoveryMs = 120_000;
const hourMs = 3_600_000;
/** Counters and ids gain digits. Any leaked record is larger than this. */
const slackBytes = 40;
const increasesMax = 3;

export async function judge(column: Column): Promise<void> {
  const { cells, operation } = column;
  if (!operations[operation].interruptsCalls) assertNone(cells.flatMap(describeFailedCalls));
  await awaitRecovery(column, 'soon');
}

export async function judgeDaysLater(column: Column): Promise<void> {
  await assertStoreStopsGrowing(column);
  await awaitRecovery(column, 'days later');
}

/** One increase proves no growth, because a recurring job can take a snapshot, or be in the middle of its work. */
async function assertStoreStopsGrowing({ test, deployment }: Column): Promise<void> {
  const measureLater = async (): Promise<number> => {
    await jumpClocks(test, 2 * dayMs);
    return (await deployment.database.readRecords('without events')).join('').length;
  };
  // Keys and ended runs expire in the first jump, and what their deletion leaves expires in the second.
  await measureLater();
  const sizes = [await measureLater()];
  while (sizes.length <= increasesMax) {
    sizes.push(await measureLater());
    if (sizes.at(-1)! <= sizes.at(-2)! + slackBytes) return;
  }
  assert.fail(`The idle store keeps growing: ${sizes.join(', ')} bytes.`);
}

const describeFailedCalls = ({ row, failures }: Cell): readonly string[] =>
  failures
    .filter(({ call }) => call.reset === undefined)
    .map(({ call, error }) => `${row.feature}: ${call.id} failed: ${messageOf(error)}`);

type Moment = 'soon' | 'days later';

async function awaitRecovery(column: Column, moment: Moment): Promise<void> {
  const { test, operation, operator, deployment } = column;
  const startMs = test.now();
  let { cells } = column;
  for (;;) {
    const problems = (await operator.status()).filter(
      // In a run with little memory, the entities that must stay loaded can exceed the limit.
      (one) => !operations[operation].expectedProblem?.test(one) && !one.includes('entitiesMaxBytes'),
    );
    for (const problem of problems) await repair(column, problem);
    const waiting = await deployment.database.describeWaiting();
    const violations = await Promise.all(cells.map((cell) => findViolation(column, cell, moment)));
    cells = cells.filter((_, at) => violations[at] !== undefined);
    const lines = [
      ...violations.flatMap((one) => one ?? []),
      ...problems.map((one) => `status: ${one}`),
      ...waiting,
    ];
    if (lines.length === 0) return;

    const overdueMs = test.now() - startMs - recoveryMs;
    const hasTime = ({ row }: Cell): boolean => overdueMs < (row.recoveryHours?.[operation] ?? 0) * hourMs;
    if (overdueMs < 0) await test.sleep(pollMs);
    else if (cells.length > 0 && cells.every(hasTime)) await jumpClocks(test, hourMs);
    else assertNone(lines.map((line) => (moment === 'soon' ? line : `${line} (days later)`)));
  }
}

async function repair({ cells }: Column, problem: string): Promise<void> {
  for (const one of cells.flatMap(({ application }) => application.repairs ?? [])) {
    const match = one.problem.exec(problem);
    if (match !== null) await one.run(match);
  }
}

async function findViolation(column: Column, cell: Cell, moment: Moment): Promise<string | undefined> {
  try {
    if (column.operation === 'erasure') await assertErased(column, cell, moment);
    await cell.check();
    return undefined;
  } catch (error) {
    return `${cell.row.feature}: ${messageOf(error)}`;
  }
}

async function assertErased({ deployment }: Column, cell: Cell, moment: Moment): Promise<void> {
  const secrets = selectedUsers.map((user) => cell.secretOf(user));
  for (const record of await deployment.database.readRecords()) {
    if (moment === 'soon' && cell.row.remainsAfterErasure?.test(record)) continue;
    if (secrets.some((secret) => record.includes(secret)))
      assert.fail(`an erased user's data remains in ${record.replaceAll(/[^ -~]+/g, ' ').slice(0, 400)}`);
  }
}

function assertNone(violations: readonly string[]): void {
  assert(violations.length === 0, ['The table has violations.', ...new Set(violations)].join('\n  '));
}

// The columns of the table. Each operation follows the manual, while the users of all rows keep calling.
import { messageOf } from '@actor/core/plugin';
import { jumpClocks } from '../../../../packages/testkit/test/clock-jump.ts';
import type { Cell, CellContext, Period } from './cell.ts';
import { Database } from './database.ts';
import type { Operator } from './operator.ts';
import { type OperationName, type User, users } from './row.ts';

export interface Column extends CellContext {
  readonly operation: OperationName;
  readonly cells: readonly Cell[];
  readonly operator: Operator;
}

interface Operation {
  readonly title: string;
  /** True if attempts may fail during the operation. Otherwise only those to an entity that it resets may. */
  readonly interruptsCalls?: true;
  readonly expectedErrors?: readonly RegExp[];
  /** Matches a line of `status` that the operation leaves on purpose. */
  readonly expectedProblem?: RegExp;
  run(column: Column): Promise<unknown>;
}

export const dayMs = 86_400_000;
export const selectedUsers: readonly User[] = ['ada', 'bob'];

export const operations: Readonly<Record<OperationName, Operation>> = {
  crash: {
    title: 'a crash',
    interruptsCalls: true,
    async run({ test, random }) {
      await test.crash(`node-${1 + random.below(3)}`);
      await test.sleep(random.below(10_000));
      await test.crash();
    },
  },

  deploy: {
    title: 'a deploy',
    run: ({ test, deployment }) => test.deploy(deployment.host),
  },

  rollback: {
    title: 'a rollback to code without the feature, and a redeploy',
    interruptsCalls: true,
    async run({ test, deployment, random }) {
      await test.deploy(deployment.hostEarlier);
      await (random.chance(0.5) ? test.sleep(5_000) : jumpClocks(test, 600_000));
      await test.deploy(deployment.host);
    },
  },

  outage: {
    title: 'a store outage that outlasts the lease',
    interruptsCalls: true,
    expectedErrors: [/The database is down/],
    async run({ test, deployment, random }) {
      const { database } = deployment;
      database.isDown = true;
      await test.sleep(random.below(8_000));
      // The leases end, as they would if the store were also the consensus.
      deployment.endLeases(30_000);
      await jumpClocks(test, 30_000);
      database.isDown = false;
    },
  },

  restore: {
    title: 'the restore of one entity from an older export',
    run: (column) =>
      forEachCell(column, async (cell) => {
        const { test, operator, random } = column;
        for (const user of selectedUsers) {
          const call = cell.callsOf(user).findLast(({ acknowledgedMs }) => acknowledgedMs < test.now());
          const entity = cell.application.entityOf(call!);
          const copied = await measure(column, () => operator.export(entity));
          await test.sleep(random.below(12_000));
          // The CLI writes no file for an entity that stores nothing.
          if (!copied.result.includes('"record":"entity"')) continue;
          try {
            const reset = await measure(column, () => operator.import(copied.result, entity));
            cell.recordReset('restore', cell.callsTo(entity), reset, copied);
          } catch (error) {
            if (!cell.row.restoreRefusal?.test(messageOf(error))) throw error;
          }
        }
      }),
  },

  import: {
    title: 'an export, and its import into an empty store',
    interruptsCalls: true,
    async run({ test, deployment, operator }) {
      deployment.setMode({ maintenance: true });
      await test.crash();
      const file = await operator.export();
      // An export lacks the application's own tables, so the operator copies those.
      const tables = { ...deployment.database.backUp(), writes: [] };
      deployment.database = await Database.create(deployment.database.name, tables);
      await test.crash();
      await operator.import(file);
      deployment.setMode({});
      await test.crash();
    },
  },

  backup: {
    title: 'the restore of a backup',
    // The restart that removes the variable would hide any work that `resume` fails to start.
    expectedProblem: /still has startPaused/,
    interruptsCalls: true,
    async run(column) {
      const { test, deployment, operator, cells, random } = column;
      const copied = await measure(column, async () => deployment.database.backUp());
      await test.sleep(random.below(12_000));
      deployment.isOpen = false;
      deployment.database = await Database.create(deployment.database.name, copied.result);
      deployment.setMode({ startPaused: true });
      const reset = await measure(column, () => test.crash());
      for (const cell of cells) cell.recordReset('backup', cell.calls, reset, copied);
      await operator.resume();
      deployment.isOpen = true;
    },
  },

  erasure: {
    title: 'the erasure of a user',
    run: (column) =>
      forEachCell(column, async (cell) => {
        const eraseTwice = async (user: User): Promise<void> => {
          await cell.stopCalls([user]);
          await column.test.sleep(2);
          const calls = cell.callsOf(user);
          cell.recordReset('erasure', calls, await measure(column, () => cell.service.erase(user, calls)));
          await column.test.sleep(10_000);
          await cell.service.erase(user, calls);
        };
        await Promise.all(selectedUsers.map(eraseTwice));
      }),
  },

  removal: {
    title: 'a deletion or cancellation at any moment',
    run: (column) =>
      forEachCell(column, async (cell) => {
        const { test, random } = column;
        for (const user of [...selectedUsers, ...selectedUsers]) {
          const call = await cell.nextCallOf(user);
          // From 1 ms to 4 s, so that the call's own write is hit as often as the work that follows it.
          await test.sleep(Math.round(2 ** random.between(0, 12)));
          const reset = await measure(column, () => cell.service.remove(call));
          cell.recordReset('removal', cell.callsTo(cell.application.entityOf(call)), reset);
        }
      }),
  },

  idle: {
    title: '40 idle days, and then a retry',
    async run(column) {
      await forEachCell(column, (cell) => cell.stopCalls());
      for (const days of [2, 3]) await jumpClocks(column.test, days * dayMs);
      await forEachCell(column, async (cell) => {
        for (const user of users) await cell.repeat(cell.callsOf(user).at(-1)!, false);
      });
      for (const days of [3, 32]) await jumpClocks(column.test, days * dayMs);
      await forEachCell(column, async (cell) => {
        for (const user of users) await cell.repeat(cell.callsOf(user).at(-1)!, true);
        cell.startCalls();
      });
    },
  },

  size: {
    title: 'ten times the usual size',
    // The deploy makes the nodes load what has grown.
    run: ({ test, deployment }) => test.deploy(deployment.host, { nodes: ['node-1'] }),
  },
};

/** Runs `action` for all cells at once. An error names its row. */
export async function forEachCell(
  { cells }: Column,
  action: (cell: Cell) => Promise<unknown>,
): Promise<void> {
  const run = (cell: Cell): Promise<unknown> =>
    action(cell).catch((cause: unknown) => {
      throw new Error(`${cell.row.feature}: ${messageOf(cause)}`, { cause });
    });
  await Promise.all(cells.map(run));
}

async function measure<T>({ test }: Column, action: () => Promise<T>): Promise<Period & { result: T }> {
  const fromMs = test.now();
  const result = await action();
  return { fromMs, untilMs: test.now(), result };
}

// Runs one column of the table. Its rows share a cluster, because heartbeats and leases cost more than any one row.
import { RandomStream } from '@actor/core/testkit';
import { gateway } from '@actor/gateway';
import { type TestCluster, testCluster, type TestGateway } from '@actor/testkit';
import { testClient } from '@actor/testkit/client';
import { Cell } from './cell.ts';
import { Database, type StoreName } from './database.ts';
import { Deployment, type Process } from './deployment.ts';
import { type Column, forEachCell, operations } from './operations.ts';
import { Operator } from './operator.ts';
import type { OperationName, Row, World } from './row.ts';
import { judge, judgeDaysLater } from './verdict.ts';

interface ColumnOptions {
  readonly operation: OperationName;
  readonly store: StoreName;
  readonly seed: number;
  /** Whether to check again after some idle days, which doubles the cost. */
  readonly checksDaysLater: boolean;
}

/** `testCluster` would also report these for a database that was replaced. The verdict checks the current one. */
const leftovers = /an outbox message is undelivered|the outbox has \d+ dead letter/;

export async function runColumn(
  allRows: readonly Row[],
  { operation, store, seed, checksDaysLater }: ColumnOptions,
): Promise<void> {
  const rows = allRows.filter(
    ({ notApplicable = {} }) => !(operation in notApplicable || store in notApplicable),
  );
  const random = new RandomStream(`${operation}/${store}/${seed}`);
  const scale = operation === 'size' ? 10 : 1;
  let test: TestCluster<Process>;
  const operator = new Operator(
    () => test.app.cluster,
    (ms) => test.sleep(ms),
  );
  const world: World = {
    operation,
    scale,
    operator,
    now: () => test.now(),
    sql: () => deployment.database.sql,
    connect: (user) => testClient(test, { token: user }),
  };
  const applications = new Map(rows.map((row) => [row, row.create(world)]));
  const deployment: Deployment = new Deployment(
    [...applications.values()],
    await Database.create(store),
    random,
  );
  const expectedErrors = [
    leftovers,
    operations[operation].expectedErrors,
    ...rows.flatMap((row) => [row.expectedErrors?.always, row.expectedErrors?.[operation]]),
  ].flatMap((patterns) => patterns ?? []);

  await testCluster(
    { host: deployment.host, gateway: createGateway, seed, seeds: 1, expectedErrors },
    async (started) => {
      test = started;
      const context = { test, deployment, random, scale };
      const cells = Array.from(applications, ([row, application]) => new Cell(row, application, context));
      const column = { ...context, operation, operator, cells };
      await runScenario(column);
      await judge(column);
      if (checksDaysLater) await judgeDaysLater(column);
    },
  );
}

async function runScenario(column: Column): Promise<void> {
  const { test, cells, random, operation } = column;
  await forEachCell(column, async ({ service }) => service.prepare?.());
  for (const cell of cells) cell.startCalls();
  await test.sleep(6_000 + random.below(4_000));
  await operations[operation].run(column);
  await test.sleep(6_000);
  await forEachCell(column, (cell) => cell.stopCalls());
  await test.sleep(6_000);
}

function createGateway({ services }: Process): TestGateway {
  const web = gateway({ authenticate: ({ token }) => (token ? { subject: token } : undefined) });
  for (const service of services.values()) service.expose?.(web);
  return web;
}

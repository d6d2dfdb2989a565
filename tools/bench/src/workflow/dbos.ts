// DBOS Transact. Its workflows are called directly, which is its fastest mode, without a queue or polling.
import { DBOS } from '@dbos-inc/dbos-sdk';
import { connectionsMax, type Runs, stepsOfRun } from './contender.ts';

export async function dbosRuns(connectionString: string): Promise<Runs> {
  // DBOS requires a user and host in the URL. The socket directory in the query parameters overrides this host.
  const systemDatabaseUrl = `postgres://actor@localhost/postgres${new URL(connectionString).search}`;
  const run = DBOS.registerWorkflow(
    async (from: number) => {
      let count = from;
      for (let step = 0; step < stepsOfRun; step++)
        count = await DBOS.runStep(() => Promise.resolve(count + 1), { name: 'add' });
      return count;
    },
    { name: 'count' },
  );
  // One connection is reserved for notifications.
  const systemDatabasePoolSize = connectionsMax + 1;
  DBOS.setConfig({
    name: 'bench',
    systemDatabaseUrl,
    systemDatabasePoolSize,
    logLevel: 'error',
    runAdminServer: false,
  });
  await DBOS.launch();
  // Wrap `run`, because DBOS would treat a `this` value as a workflow instance.
  return { run: (from) => run(from), stop: () => DBOS.shutdown() };
}

// DBOS Transact. Its workflows are called directly, which is its fastest mode, without a queue or polling.
import { DBOS } from '@dbos-inc/dbos-sdk';
import { connectionsMax, type Runs, stepsOfRun } from './contender.ts';

/** Starts DBOS without telemetry or a listening port. The workflows must be registered before. */
export function launchDbos(connectionString: string): Promise<void> {
  DBOS.setConfig({
    name: 'bench',
    // DBOS requires a user and host in the URL. The socket directory in the query parameters overrides this host.
    systemDatabaseUrl: `postgres://actor@localhost/postgres${new URL(connectionString).search}`,
    // One connection is reserved for notifications.
    systemDatabasePoolSize: connectionsMax + 1,
    logLevel: 'error',
    runAdminServer: false,
    enableOTLP: false,
  });
  return DBOS.launch();
}

export async function dbosRuns(connectionString: string): Promise<Runs> {
  const run = DBOS.registerWorkflow(
    async (from: number) => {
      let count = from;
      for (let step = 0; step < stepsOfRun; step++)
        count = await DBOS.runStep(() => Promise.resolve(count + 1), { name: 'add' });
      return count;
    },
    { name: 'count' },
  );
  await launchDbos(connectionString);
  // Wrap `run`, because DBOS would treat a `this` value as a workflow instance.
  return { run: (from) => run(from), stop: () => DBOS.shutdown() };
}

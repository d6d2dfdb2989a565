// Tests rolling updates of the Kubernetes manifests. `ROUNDS=10 pnpm test:nightly files deploys` runs ten updates at 1,000 requests per
// second, and allows no failed request. By default the test only checks that no data is lost, because the
// machine may be busy. The cluster package checks for failed requests in simulated time.

import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { Customers } from './customers.int.ts';
import { Kubernetes } from './kubernetes.int.ts';

const rounds = Number(process.env['ROUNDS'] ?? 0);
const perSecond = rounds > 0 ? Number(process.env['PER_SECOND'] ?? 1_000) : 5;
const variables = rounds > 0 ? {} : { DRAIN_MS: '1000', REQUEST_TIMEOUT_MS: '60000' };
/** The kubelet allows one second, which a busy machine can exceed. */
const probeTimeoutMs = rounds > 0 ? 1_000 : 60_000;
const canCreateNamespaces = process.platform === 'linux' && process.getuid?.() === 0;

/** Returns the URL of a new database. The pods reach its Unix socket from their own network namespaces. */
async function startDatabase(): Promise<string> {
  const server = new PostgresServer();
  onTestFinished(() => server.remove());
  await server.start();
  return server.connectionString;
}

test.runIf(canCreateNamespaces).for(['statefulset', 'deployment'])(
  'a rolling update of the %s loses no saved data, and every process exits with code 0',
  { timeout: (rounds + 1) * 600_000 },
  async (recipe, context) => {
    context.skip(recipe === 'deployment' && !hasPostgres);
    const database = recipe === 'deployment' && { DATABASE_URL: await startDatabase() };
    const kubernetes = new Kubernetes(recipe, { ...variables, ...database }, probeTimeoutMs);
    const reports: object[] = [];
    const failures: string[] = [];
    try {
      await kubernetes.open();
      for (let round = 0; round < Math.max(rounds, 1); round += 1) {
        const customers = new Customers(kubernetes.port, perSecond);
        await kubernetes.rollingUpdate();
        await customers.stop();
        if (rounds === 0) expect(await customers.lost()).toEqual([]);
        reports.push(customers.report);
        failures.push(...customers.failures);
      }
    } finally {
      await kubernetes.close();
    }
    expect(new Set(kubernetes.exits)).toEqual(new Set([0]));
    if (rounds === 0) return;
    console.table(reports);
    expect(failures).toEqual([]);
  },
);

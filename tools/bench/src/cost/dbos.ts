// The purchase as a DBOS workflow on the floor's tables. The payment and the sale store their step's key in their
// own transaction, so that each takes effect once.
import { randomUUID } from 'node:crypto';
import { DBOS } from '@dbos-inc/dbos-sdk';
import { launchDbos } from '../workflow/dbos.ts';
import type { Shop } from './shop.ts';
import { execute, onlyOnce, sqlShop } from './sql.ts';

export async function dbosShop(dir: string): Promise<Shop> {
  const tables = await sqlShop(dir);
  const { pool } = tables;
  const change = (name: 'pay' | 'sell', ...values: unknown[]): Promise<void> =>
    DBOS.runStep(
      () => onlyOnce(pool, `${DBOS.workflowID}/${name}`, (client) => execute(client, name, ...values)),
      { name },
    );
  const purchase = DBOS.registerWorkflow(
    async (holdId: unknown, buyer: string) => {
      const cents = await DBOS.runStep(() => execute(pool, 'price', holdId, buyer), { name: 'price' });
      await change('pay', buyer, cents);
      await change('sell', holdId);
      return 'sold';
    },
    { name: 'purchase' },
  );
  await launchDbos(tables.connectionString);
  return {
    async serve({ buyer, showId, seat }) {
      const holdId = await execute(pool, 'hold', showId, buyer, [seat]);
      const runId = `${buyer}/${randomUUID()}`;
      return (await DBOS.withNextWorkflowID(runId, () => purchase(holdId, buyer))) === 'sold';
    },
    walBytes: () => tables.walBytes(),
    async stop() {
      await DBOS.shutdown();
      await tables.stop();
    },
  };
}

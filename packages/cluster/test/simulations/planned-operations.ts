// The routine work of an operator, during which no call may fail and no lease may expire.

import { expect } from 'vitest';
import { type Deployment, ServingCluster } from './serving-cluster.ts';

export function runPlannedOperations(isOnDisk: boolean, seed: number): Promise<void> {
  const cluster = new ServingCluster(isOnDisk, seed);
  const random = cluster.simulation.random('operator');
  const start = async (name: string, deployment?: Deployment) => {
    const wallets = await cluster.launch(name, deployment);
    await cluster.untilReady(name);
    await cluster.sleep(random.below(400));
    return wallets;
  };
  const restart = (name: string, deployment: Deployment) =>
    cluster.shutDown(name).then(() => start(name, deployment));
  const startEmpty = async (name: string): Promise<void> => {
    cluster.disks.delete(name);
    await cluster.launch(name);
    await cluster.untilCopied(name);
  };
  const operate = async (): Promise<void> => {
    for (const appVersion of ['2', '1']) for (const name of 'abc') await restart(name, { appVersion });

    await startEmpty('d');
    await cluster.shutDown('a', { leave: true });

    await cluster.shutDown('b');
    await startEmpty('b');

    await cluster.node('c').backup('backup');
    let { cursor } = await cluster.node('d').exportPage({});
    while (cursor !== undefined) ({ cursor } = await cluster.node('d').exportPage({ cursor }));

    const indexed = { appVersion: '3', hasIndex: true };
    for (const name of 'bc') await restart(name, indexed);
    const wallets = await restart('d', indexed);
    const countUnused = () => wallets.count({ where: { isUsed: false } });
    // Queries reject until the index is built.
    for (let attempt = 0; attempt < 60 && (await countUnused().catch(() => 0)) === 0; attempt += 1)
      await cluster.sleep(500);
    expect(await countUnused()).toBe(16);
  };
  return cluster.run(async () => {
    await cluster.bootstrap('abc');
    await cluster.fill('a');
    await cluster.expectNoOutage(operate);
  });
}

// Tests the current import command against a released node, and a rollback in the middle of an import.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { importRecords } from '../../../packages/ops/src/cli/transfer/import-run.ts';
import * as current from '../packages.mjs';
import { releasedPackages } from '../programs.mjs';

const folder = mkdtempSync(join(tmpdir(), 'imports-'));
afterAll(() => rmSync(folder, { recursive: true }));

const file = [
  '{"record":"header","format":"actor-export","version":1,"exportId":"e","consistent":true}',
  '{"record":"entity","type":"wallet","id":"ada","state":{"value":{"cents":70}}}',
  '{"record":"message","type":"wallet","id":"ada","messageId":"m","sender":"wallet/ada","receiver":"wallet/ada","sentMs":1,"value":{"name":"credit","payload":30}}',
  '{"record":"end","records":2}',
].join('\n');

test('a released node finishes an interrupted import, and the current one opens the type when it is repeated', async () => {
  const released = await releasedPackages('da64e3d6', folder);
  let stop = (): Promise<void> => Promise.resolve();
  onTestFinished(() => stop());
  const start = async (packages: typeof current, maintenance: boolean) => {
    await stop();
    const { core, cluster, storageLmdb, transportMemory } = packages;
    const transport = transportMemory.memory({ fabric: transportMemory.memoryFabric() });
    const node = new cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: core.silentLogger,
      transport,
      maintenance,
    });
    stop = () => node.stop();
    const wallet = core.entity(
      core.protocol('wallet', { credit: core.tell<number>(), read: core.ask<void, number>() }),
      {
        state: () => ({ cents: 0 }),
        on: { credit: ({ state }, cents) => void (state.cents += cents), read: ({ state }) => state.cents },
      },
    );
    const store = storageLmdb.lmdbStateStore({ dir: join(folder, 'data') });
    const ada = node.entities(wallet, { store, shards: 1, stateLoss: 'accepted' }).get('ada');
    await node.start();
    await expect.poll(() => node.locate(ada), { timeout: 30_000 }).toBe('a');
    return { node, ada };
  };
  const runImport = async (packages: typeof current, attemptId: string, failingPhase = 'none') => {
    const { node } = await start(packages, true);
    return importRecords({
      ...{ attemptId, replace: true, messages: 'send', allowsInconsistent: false, isDryRun: false },
      async *open() {
        yield Buffer.from(file);
      },
      sendBatch: (request) =>
        request.phase === failingPhase ? Promise.reject(new Error('interrupted')) : node.importBatch(request),
      onProgress: () => {},
    });
  };
  const expectCents = async (packages: typeof current): Promise<void> => {
    const { ada } = await start(packages, false);
    await expect.poll(() => ada.ask.read(), { timeout: 30_000 }).toBe(100);
  };

  await expect(runImport(current, 'first', 'sweep')).rejects.toThrow('interrupted');
  expect(await runImport(released, 'second')).toMatchObject({
    imported: 2,
    warnings: [expect.stringContaining('older release')],
  });
  await expectCents(released);
  await expect((await start(current, false)).ada.ask.read()).rejects.toThrow('import --abandon');
  expect(await runImport(current, 'third')).toMatchObject({ imported: 2, warnings: [] });
  await expectCents(current);
});

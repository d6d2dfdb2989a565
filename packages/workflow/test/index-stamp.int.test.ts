// The cluster identifies an index by the source text of the built `fields`, `state` and `apply` functions.

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const script = `
import { ClusterManager } from '@actor/cluster';
import { ask, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';

const transport = memory({ fabric: memoryFabric() });
const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', port: 7000, transport, logger: silentLogger });
const store = memoryStateStore()();
const job = workflow(protocol('job', { run: ask() }), async () => {});
const runs = workflows(cluster, job, { store: () => store, stateLoss: 'accepted' });
await cluster.start();
await runs.get('1').run();
const { row } = await store.read('job/1');
console.log(Object.keys(row.fields).find((name) => name.startsWith('#')));
await cluster.stop();
`;

test('the index of runs has the stamp of the previous release, so a deploy rebuilds no row', () => {
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', script], {
    cwd: new URL('..', import.meta.url),
    encoding: 'utf8',
  });
  expect(output.trim()).toBe('#001d7405009182');
});

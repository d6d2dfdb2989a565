// Tests in a real process which unhandled errors end it. Set NODE_BIN to use another version of Node.js.

import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';

const script = (outside: string): string => `
  import { ClusterManager } from '@actor/cluster';
  import { actor, ask, memoryStateStore, protocol, silentLogger } from '@actor/core';
  import { memory, memoryFabric } from '@actor/transport-memory';
  import { workflow, workflows } from '@actor/workflow';
  import { createReadStream } from 'node:fs';

  const fail = (message) => { throw new Error(message); };
  const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({ clusterName: 'test', nodeName: 'a', transport, logger: silentLogger });
  const Broken = protocol('broken', { work: ask() });
  const broken = cluster.entities(actor(Broken, { on: { work: () => fail('handler') } }));
  const bodies = {
    rejection: () => void Promise.reject(new Error('rejection')),
    timer: () => new Promise((resolve) => setTimeout(() => (setImmediate(resolve, 'done'), fail('timer')))),
    asyncTimer: () => new Promise((resolve) => setTimeout(async () => (setImmediate(resolve, 'done'), fail('timer')))),
    stream: () => new Promise((resolve) => createReadStream('no-such-file').on('error', () => (setImmediate(resolve, 'done'), fail('stream')))),
    ask: () => (broken.get('1').ask.work(), broken.get('1').ask.work().catch(() => {})),
  };
  const job = workflow(
    protocol('job', { run: ask() }),
    (run, name) => run.step(name, bodies[name], { retry: { max: 0 } }));
  const jobs = workflows(cluster, job, { store: memoryStateStore(), stateLoss: 'accepted' });
  await cluster.start();
  for (const name in bodies) console.log(await jobs.get(name).run(name).catch(({ code }) => code));
  ${outside};
  await sleep(1);
  await cluster.stop();
`;

test.each([
  ['no error', '', [], 0],
  ['no error, and strict rejections', '', ['--unhandled-rejections=strict'], 0],
  ['a rejection', "Promise.reject(new Error('outside'))", [], 1],
  ['a timer', "setTimeout(fail, 0, 'outside')", [], 1],
])('only an error outside the steps ends the process (%s)', (_, outside, flags, exitCode) => {
  const { status, stdout, stderr } = spawnSync(
    process.env['NODE_BIN'] ?? process.execPath,
    [...flags, '--input-type=module', '-e', script(outside)],
    { cwd: new URL('..', import.meta.url), encoding: 'utf8', timeout: 25_000 },
  );
  expect({ status, stdout, stderr }).toEqual({
    status: exitCode,
    stdout: 'WORKFLOW_STUCK\ndone\ndone\ndone\nWORKFLOW_STUCK\n',
    stderr: exitCode === 0 ? '' : expect.stringContaining('Error: outside'),
  });
});

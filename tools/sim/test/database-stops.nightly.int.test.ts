// Stops a real PostgreSQL server that is both the store and the consensus, while steps finish. All options are defaults.
import { setTimeout as sleep } from 'node:timers/promises';
import { ClusterManager } from '@actor/cluster';
import { ask, protocol, silentLogger } from '@actor/core';
import { postgres } from '@actor/postgres';
import { memory, memoryFabric } from '@actor/transport-memory';
import { workflow, workflows } from '@actor/workflow';
import { expect, onTestFinished, test } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { tonightsShare } from '../../../packages/testkit/test/rotation.mjs';

const Mail = protocol('mail', { run: ask<number[], unknown>() });
const patiently = { timeout: 60_000 };
const stepCount = 60;

test
  .skipIf(!hasPostgres)
  .each([1, 3].flatMap((nodeCount) => tonightsShare([5, 15, 60]).map((seconds) => ({ nodeCount, seconds }))))(
  'with $nodeCount nodes, a stop of $seconds s repeats no finished step on the same node',
  async ({ nodeCount, seconds }) => {
    const server = new PostgresServer();
    onTestFinished(() => server.remove());
    await server.start();
    const fabric = memoryFabric();
    const sent: { readonly node: string; readonly number: number }[] = [];
    let release = (): void => {};
    const stopped = new Promise<void>((resolve) => (release = resolve));
    const nodes = ['a', 'b', 'c'].slice(0, nodeCount).map((node) => {
      const { discovery, consensus, state: store } = postgres({ connectionString: server.connectionString });
      const cluster = new ClusterManager({
        clusterName: 'shop',
        nodeName: node,
        host: node,
        port: 1,
        transport: memory({ fabric }),
        logger: silentLogger,
        discovery,
        consensus,
      });
      onTestFinished(() => cluster.stop());
      // Most steps finish while an earlier write of their run or batch is failing.
      const send = async (number: number): Promise<void> => {
        sent.push({ node, number });
        await stopped;
        await sleep(20 * number);
      };
      const mail = workflow(Mail, (run, numbers) =>
        Promise.all(numbers.map((number) => run.step(`send-${number}`, () => send(number)))),
      );
      return { cluster, mails: workflows(cluster, mail, { store }) };
    });
    await Promise.all(nodes.map(({ cluster }) => cluster.start()));
    await expect.poll(() => nodes.every(({ cluster }) => cluster.health().ready), patiently).toBe(true);
    const [{ mails }] = nodes as [(typeof nodes)[0]];
    const ids = await Promise.all([
      ...Array.from({ length: 20 }, (_, at) => mails.enqueue([at])),
      ...Array.from({ length: 10 }, (_, at) => mails.enqueue([20 + at, 30 + at])),
      mails.startAll(Array.from({ length: 20 }, (_, at) => [40 + at])),
    ]);
    await expect.poll(() => sent.length, patiently).toBe(stepCount);

    await server.stop();
    release();
    await sleep(seconds * 1_000);
    await server.start();
    await Promise.all(ids.flat().map((id) => mails.get(id).result({ timeoutMs: 120_000 })));

    console.log(
      `${nodeCount} nodes, ${seconds} s: ${sent.length - stepCount} of ${stepCount} steps ran again`,
    );
    // The runs of a batch that another node has taken over may continue on any node.
    const checked = nodeCount === 1 ? sent : sent.filter(({ number }) => number < 40);
    expect(new Set(checked.map(({ node, number }) => `${node} ${number}`)).size).toBe(checked.length);
  },
  300_000,
);

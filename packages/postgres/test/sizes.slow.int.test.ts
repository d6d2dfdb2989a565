// Tests that binary data counts its own length towards `valueMaxBytes`, although PostgreSQL stores it as Base64.

import { ClusterManager } from '@actor/cluster';
import { ask, durable, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

import { postgres } from '../src/index.ts';
import { hasPostgres, PostgresServer } from './server.int.ts';

const File = protocol('file', { add: ask<number>(), count: ask<void, number>() });
const state = () => ({ parts: [] as Uint8Array[] });
const apply = ({ parts }: ReturnType<typeof state>, part: Uint8Array): void => void parts.push(part);
const count = (ctx: { state: ReturnType<typeof state> }): number => ctx.state.parts.length;
const definitions = {
  transactions: durable(File, {
    state,
    on: { add: (ctx, length) => apply(ctx.state, new Uint8Array(length)), count },
  }),
  transaction_events: durable(File, {
    state,
    apply,
    on: { add: (ctx, length) => ctx.record(new Uint8Array(length)), count },
  }),
};

describe.skipIf(!hasPostgres)('sizes in PostgreSQL', () => {
  let server: PostgresServer;
  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
  });
  afterAll(() => server.remove());

  test.each(Object.entries(definitions))('%s fill the limit with binary data', async (schema, definition) => {
    const start = async () => {
      const transport = memory({ fabric: memoryFabric() });
      const node = new ClusterManager({
        enableConsensus: false,
        clusterName: 'files',
        nodeName: 'a',
        transport,
        logger: silentLogger,
      });
      onTestFinished(() => node.stop());
      const db = postgres({ connectionString: server.connectionString, schema, valueMaxBytes: 100_000 });
      const files = node.entities(definition, {
        store: db.state,
        shards: 1,
      });
      await node.start();
      return { node, file: files.get('x') };
    };
    const { node, file } = await start();
    for (const length of [80_000, 9_000, 9_000]) await file.ask.add(length);
    await expect(file.ask.add(3_000)).rejects.toThrow(/100000 bytes.* 101\d{3}\..*valueMaxBytes/);
    await node.stop();
    expect(await (await start()).file.ask.count()).toBe(3);
  });
});

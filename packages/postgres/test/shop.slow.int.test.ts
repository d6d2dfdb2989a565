import { afterAll, beforeAll, describe, expect, test } from 'vitest';

import { hasPostgres, PostgresServer } from './server.int.ts';
import { type Answer, ShopNode } from './shop-node.int.ts';

describe.skipIf(!hasPostgres)('a cluster that shares only PostgreSQL', () => {
  let server: PostgresServer;
  let nodes: ShopNode[] = [];
  /** The id of the process that replied for each entity and epoch. */
  const owners = new Map<string, number>();

  const start = async (nodeName: string) => {
    const node = new ShopNode({ nodeName, connectionString: server.connectionString, leaseMs: 2_000 });
    nodes.push(node);
    await node.started;
    return node;
  };
  const ask = async (what: string, key: string, of = nodes[0]): Promise<Answer> => {
    const answer = await (of ?? nodes[0])?.ask(what, key);
    if (answer === undefined) throw new Error('there is no node');
    const place = `${key} ${answer.epoch}`;
    const owner = owners.get(place) ?? answer.pid;
    owners.set(place, owner);
    expect(answer.pid, `${place} has one owner`).toBe(owner);
    return answer;
  };

  /** Reads an entity, retrying while requests still go to a node that has just died. */
  const moved = (key: string): Promise<Answer> =>
    ask('look', key).catch((error: Error) => {
      if (!error.message.includes('The link to node')) throw error;
      return moved(key);
    });

  beforeAll(async () => {
    server = new PostgresServer();
    await server.start();
    await Promise.all(['a', 'b', 'c'].map(start));
  });
  afterAll(async () => {
    await Promise.all(nodes.map((node) => node.end()));
    await server.remove();
  });

  test('entities, singletons and locks recover when a node is killed', async () => {
    const before = await ask('pay', 'one');
    const lost = nodes.find(({ pid }) => pid === before.pid);
    const token = await lost?.ask<number>('lock', 'door');
    await lost?.end();
    nodes = nodes.filter((node) => node !== lost);
    const [lock, after] = await Promise.all([nodes[0]?.ask<number>('lock', 'door'), moved('one')]);
    expect(after.paid).toBe(1);
    expect(after.pid).not.toBe(before.pid);
    expect(after.epoch).toBeGreaterThan(before.epoch);
    expect(lock).toBeGreaterThan(Number(token));
    expect((await nodes[1]?.ask('clerk'))?.paid).toBe(1);
  });

  test.each(['SIGINT', 'SIGQUIT'] as const)(
    'entities do not move while the database restarts after %s',
    async (signal) => {
      const before = await ask('pay', 'two');
      await server.stop(signal);
      expect(await ask('look', 'two')).toEqual(before);
      await server.start();
      expect(await ask('pay', 'two')).toEqual({ ...before, paid: before.paid + 1 });
    },
  );

  test('no entity is activated twice when a database standby without the latest writes takes over', async () => {
    const first = await ask('pay', 'three');
    await server.stop('SIGQUIT');
    const next = new PostgresServer(server);
    await server.start();
    // The copy and the crash recovery may outlast the lease. A payment then fails with an unknown outcome and
    // is retried.
    let attempts = 0;
    const pay = (): Promise<Answer> => {
      attempts += 1;
      return ask('pay', 'three').catch((error: Error) => {
        if (attempts === 3 || !error.message.includes('has lost its lease')) throw error;
        return pay();
      });
    };
    const { paid } = await pay();
    expect(paid).toBeGreaterThanOrEqual(2);
    expect(paid).toBeLessThanOrEqual(1 + attempts);
    await server.stop('SIGQUIT');
    await next.takeOver(server);
    const last = server;
    server = next;
    try {
      await expect
        .poll(() => ask('look', 'three').then(({ epoch }) => epoch), { timeout: 20_000 })
        .toBeGreaterThan(1_000_000);
      // The last payment was lost, and only one writer applies the new one.
      expect(await ask('pay', 'three')).toMatchObject({ paid: first.paid + 1 });
    } finally {
      await Promise.all(nodes.map((node) => node.end()));
      await last.remove();
    }
  });
});

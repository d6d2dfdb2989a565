// Starts the servers of one column and two processes of editors, and deletes them afterwards.
import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { cacheDir } from '../on-disk.ts';
import type { ClientRequest } from './clients.ts';
import type { Deployment } from './editors.ts';
import type { Memory, ServerRequest } from './server.ts';

export const columns = ['one-node', 'three-nodes', 'hocuspocus'] as const;
export type Column = (typeof columns)[number];

type Server = Child<ServerRequest, Memory | undefined>;

export interface Processes {
  readonly servers: readonly Server[];
  readonly clients: Child<ClientRequest, number[]>;
  /** A separate process, so that the work of the other editors doesn't count as its delay. */
  readonly bystanders: Child<ClientRequest, number[]>;
}

async function start(column: Column, servers: readonly Server[], dir: string): Promise<Deployment> {
  const ports = await Promise.all(servers.map(() => freePorts(3)));
  if (column === 'hocuspocus') {
    const port = ports[0]?.[0] ?? 0;
    await servers[0]?.ask({ kind: 'startHocuspocus', port, dir });
    return { system: 'hocuspocus', urls: [`ws://127.0.0.1:${port}`] };
  }
  const shared = {
    NODE_ENV: 'production',
    NODE_HOST: '127.0.0.1',
    HTTP_HOST: '127.0.0.1',
    NODES: ports.map(([, port]) => `127.0.0.1:${port}`).join(','),
    ADMIN_TOKEN: randomBytes(32).toString('base64'),
    CLUSTER_SECRET: randomBytes(32).toString('base64'),
  };
  const starting = ports.map(async ([http, cluster, admin], at) => {
    const own = {
      PORT: `${http}`,
      NODE_PORT: `${cluster}`,
      ADMIN_PORT: `${admin}`,
      DATA_DIR: `${dir}/${at}`,
    };
    await servers[at]?.ask({ kind: 'startNode', env: { ...shared, ...own, NODE_NAME: `node-${at}` } });
    return `ws://127.0.0.1:${http}/sync`;
  });
  return { system: 'ours', urls: await Promise.all(starting) };
}

export async function withProcesses<T>(
  column: Column,
  body: (processes: Processes) => Promise<T>,
): Promise<T> {
  await mkdir(cacheDir, { recursive: true });
  const dir = await mkdtemp(`${cacheDir}documents-`);
  const servers = Array.from(
    { length: column === 'three-nodes' ? 3 : 1 },
    (): Server => new Child(new URL('server.js', import.meta.url), ['--expose-gc']),
  );
  const startClients = (): Processes['clients'] => new Child(new URL('clients.js', import.meta.url));
  const [clients, bystanders] = [startClients(), startClients()];
  try {
    const deployment = await start(column, servers, dir);
    await Promise.all([clients, bystanders].map((one) => one.ask({ kind: 'start', ...deployment })));
    return await body({ servers, clients, bystanders });
  } finally {
    await Promise.all([clients, bystanders, ...servers].map((one) => one.kill()));
    await rm(dir, { recursive: true });
  }
}

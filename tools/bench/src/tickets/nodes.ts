// Runs the shop's three processes, and their database if they use one.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { cacheDir } from '../on-disk.ts';
import { pollUntil } from '../poll.ts';
import { Server } from '../postgres/server.ts';
import type { MemberRequest, MemberStatus } from './member.ts';

export interface Nodes {
  /** The URL of each node's gateway. */
  readonly urls: readonly string[];
  lostLeases(): Promise<number>;
}

/** Starts a new cluster, runs `body`, and then deletes the cluster. */
export async function withNodes<T>(
  store: 'raft' | 'postgres',
  body: (nodes: Nodes) => Promise<T>,
): Promise<T> {
  await mkdir(cacheDir, { recursive: true });
  const dir = await mkdtemp(`${cacheDir}tickets-`);
  const database = store === 'postgres' ? await Server.start(dir) : undefined;
  const ports = await freePorts(3);
  const members = ports.map((port) => ({
    child: new Child<MemberRequest, MemberStatus>(new URL('member.js', import.meta.url)),
    options: { port, ports, dir: `${dir}/${port}`, connectionString: database?.connectionString },
  }));
  const statuses = () => Promise.all(members.map(({ child }) => child.ask({ kind: 'status' })));
  try {
    await Promise.all(members.map(({ child, options }) => child.ask({ kind: 'start', ...options })));
    await pollUntil('the nodes to serve', async () => (await statuses()).every(({ isServing }) => isServing));
    return await body({
      urls: (await statuses()).map(({ url }) => url),
      lostLeases: async () => (await statuses()).reduce((sum, { lostLeases }) => sum + lostLeases, 0),
    });
  } finally {
    await Promise.all(members.map(({ child }) => child.stop()));
    await database?.stop();
    await rm(dir, { recursive: true });
  }
}

// Nodes in this process that talk over TCP, each with its own connections to a PostgreSQL server.
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import type { Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { postgres } from '@actor/postgres';
import { tcp } from '@actor/transport-tcp';
import pg from 'pg';
import { cacheDir } from '../on-disk.ts';
import { Server } from '../postgres/server.ts';
import { sent } from '../postgres/statements.ts';
import type { World } from './measure.ts';

async function queryOnce({ connectionString }: Server, text: string): Promise<number> {
  const client = new pg.Client({ connectionString });
  await client.connect();
  try {
    return (await client.query(text)).rowCount ?? 0;
  } finally {
    await client.end();
  }
}

export async function realWorld(): Promise<World> {
  await mkdir(cacheDir, { recursive: true });
  const dir = await mkdtemp(`${cacheDir}nodes-`);
  const server = await Server.start(dir);
  await queryOnce(server, 'alter system set max_connections = 400');
  await queryOnce(server, 'alter system set fsync = off');
  await server.restart({ downMs: 0, isCrash: false });
  const sockets: Socket[] = [];
  const onAccepted = (message: unknown): void => void sockets.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', onAccepted);
  const transport = tcp({ secret: 'the secret of a cluster that exists only in this benchmark' });
  return {
    nodeOf() {
      const { consensus, discovery, state } = postgres({ connectionString: server.connectionString });
      return { config: { host: '127.0.0.1', port: 0, transport, consensus, discovery }, store: state };
    },
    counts: () => ({
      ...sent,
      tcpBytes: sockets.reduce((sum, socket) => sum + socket.bytesRead + socket.bytesWritten, 0),
    }),
    countConnections: () =>
      queryOnce(server, "select 1 from pg_stat_activity where application_name = 'actor'"),
    nowMs: () => performance.now(),
    wait: (ms) => pause(ms),
    settle: (work) => work,
    async [Symbol.asyncDispose]() {
      unsubscribe('net.server.socket', onAccepted);
      await server.stop();
      await rm(dir, { recursive: true });
    },
  };
}

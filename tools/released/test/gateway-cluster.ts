// A cluster of two nodes on this machine, one running a release and one the current code. Each has a gateway and a room, and clients of either version
// connect to either node.
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ClientOptions } from '@actor/client';
import { type ActorRef, FeedSource, type Logger } from '@actor/core';
import { onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { z } from 'zod';
import * as current from '../gateway.mjs';
import { importBundle } from '../programs.mjs';

export type Version = 'released' | 'current';
type Packages = typeof current;

export const otherVersion = (version: Version): Version => (version === 'released' ? 'current' : 'released');

/** Waits until the function stops throwing. */
export const eventually = <T>(check: () => T): Promise<T> =>
  vi.waitFor(check, { timeout: 50_000, interval: 10 });

const roomProtocol = ({ protocol, ask, tell, stream }: Packages) =>
  protocol('room', {
    say: ask(z.string(), z.object({ by: z.string(), at: z.date() })),
    post: tell(z.string()),
    lines: stream(z.number(), z.string()),
  });
type Room = ReturnType<typeof roomProtocol>;

/** Prints the errors that a node logs, because a client sees only their codes. */
function createErrorLogger({ silentLogger }: Packages, version: Version): Logger {
  const print = ((fields: { err?: unknown }, text: string) => {
    if (fields.err !== undefined) console.error(`${version} node: ${text}`, fields.err);
  }) as Logger['warn'];
  const logger: Logger = { ...silentLogger, warn: print, error: print, child: () => logger };
  return logger;
}

async function startNode(packages: Packages, version: Version, joinAddresses: string[]) {
  const cluster = new packages.ClusterManager({
    clusterName: 'chat',
    nodeName: version,
    host: '127.0.0.1',
    port: 0,
    joinAddresses,
    transport: packages.tcp({ insecure: true }),
    logger: createErrorLogger(packages, version),
    // A busy machine must not split the cluster.
    suspectTimeoutMs: 60_000,
  });
  const Room = roomProtocol(packages);
  const prices = packages.topic('prices', z.number());
  /** The messages that the rooms have received, as `<subject>: <text>`. All rooms of a node share the list. */
  const lines: string[] = [];
  const changes = new FeedSource<void>();
  const add = (by: string | undefined, text: string): void => {
    lines.push(`${by}: ${text}`);
    changes.publish();
  };
  const room = packages.actor(Room, {
    on: {
      say(ctx, text) {
        add(ctx.headers?.['subject'], text);
        return { by: ctx.headers?.['subject'] ?? '', at: new Date(0) };
      },
      post: (ctx, text) => add(ctx.headers?.['subject'], text),
      async *lines(ctx, from) {
        await using changed = changes.open({ signal: ctx.signal, bufferMax: 1 });
        for (let at = from; !ctx.signal.aborted;) {
          const line = lines[at];
          if (line === undefined) await changed.next();
          else yield ((at += 1), line);
        }
      },
    },
  });
  cluster.registerActor(room, { name: 'room' });
  const rooms = new Map<string, ActorRef<Room>>();
  const acceptedTokens: string[] = [];
  const revoked = new Set<string>();
  const web = packages.gateway({
    // A token is `<subject>`, or `<subject>:<serial number>` if it expires.
    authenticate({ token = '' }) {
      const [subject = '', serial] = token.split(':');
      if (revoked.has(subject)) return undefined;
      acceptedTokens.push(token);
      return { subject, expiresAtMs: serial === '1' ? Date.now() + 1_500 : undefined };
    },
  });
  // The key selects the node that hosts the room.
  web.expose(Room, { messages: ['say', 'post', 'lines'], to: ({ key }) => rooms.get(key) });
  web.expose(prices, { allow: () => true });
  const server: Server = createServer();
  web.attach(server);
  await Promise.all([cluster.start(), cluster.open(web), once(server.listen(0, '127.0.0.1'), 'listening')]);
  const url = `ws://127.0.0.1:${(server.address() as AddressInfo).port}/actors`;
  return { packages, cluster, web, server, url, Room, rooms, prices, lines, acceptedTokens, revoked };
}

export type GatewayCluster = Awaited<ReturnType<typeof startCluster>>;

export async function startCluster(release: string) {
  const folder = mkdtempSync(join(tmpdir(), 'released-gateway-'));
  const first = await startNode(
    (await importBundle(release, 'gateway.mjs', folder)) as Packages,
    'released',
    [],
  );
  const nodes = { released: first, current: await startNode(current, 'current', [first.cluster.address]) };
  const all = Object.values(nodes);
  for (const { cluster, rooms, Room } of all) {
    for (const [key, other] of Object.entries(nodes))
      rooms.set(key, cluster.ref(Room, `${other.cluster.address}/room`));
    await eventually(() => {
      if (cluster.members().length < 2) throw new Error('The two nodes have not formed a cluster yet.');
    });
  }

  /** Connects a client of one version to the gateway of a node. `hello` replaces fields of its hello frames. */
  function connect(version: Version, node: Version, token: ClientOptions['token'], hello: object = {}) {
    const sockets: WebSocket[] = [];
    const errors: unknown[] = [];
    let target = node;
    const client = nodes[version].packages.connect({
      url: nodes[node].url,
      token,
      askTimeoutMs: 50_000,
      onError: (error) => errors.push(error),
      WebSocket: class extends WebSocket {
        constructor(_url: string, protocol: string) {
          super(nodes[target].url, protocol);
          sockets.push(this);
        }

        override send(text: string): void {
          super.send(text.startsWith('{"hello"') ? JSON.stringify({ ...JSON.parse(text), ...hello }) : text);
        }
      },
    });
    onTestFinished(() => client.close());
    /** Terminates the socket. The client reconnects to the node `next`, as if a load balancer had chosen that node. */
    const reconnectTo = (next: Version): void => {
      target = next;
      sockets.at(-1)?.terminate();
    };
    return { client, errors, sockets, reconnectTo, room: (key: Version) => client.ref<Room>('room', key) };
  }

  async function stop(): Promise<void> {
    await Promise.all(all.map(({ cluster }) => cluster.stop({ deadlineMs: 2_000 })));
    for (const { server } of all) server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  }

  return { nodes, connect, stop };
}

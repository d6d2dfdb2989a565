// One node of the tutorial's shop, with the stores and settings of a generated project.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { ClusterManager, replicatedState } from '@actor/cluster';
import { prometheus } from '@actor/ops';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica } from '@actor/storage-lmdb';
import { tcp } from '@actor/transport-tcp';
import { createGateway } from 'example-tickets/dist/gateway.js';
import { app as hostShop } from 'example-tickets/dist/app.js';
import { showIds } from 'example-tickets/dist/protocol.js';
import { serve } from '../child.ts';
import { showIdOf, showsMax } from './halls.ts';

interface MemberOptions {
  readonly port: number;
  readonly ports: readonly number[];
  readonly dir: string;
  /** The node uses Raft if this is undefined. */
  readonly connectionString: string | undefined;
}

export type MemberRequest =
  | ({ readonly kind: 'start' } & MemberOptions)
  | { readonly kind: 'status' | 'stop' };

export interface MemberStatus {
  readonly url: string;
  /** True if the node is ready, and owns about its share of the shards. */
  readonly isServing: boolean;
  readonly lostLeases: number;
}

function pluginsFor({ ports, dir, connectionString }: MemberOptions) {
  if (connectionString !== undefined) {
    const { discovery, consensus, state } = postgres({ connectionString, schema: 'tickets' });
    return { discovery, consensus, store: state };
  }
  return {
    joinAddresses: ports.map((port) => `127.0.0.1:${port}`),
    consensus: raft({ storage: fileStorage({ dir: `${dir}/raft` }), bootstrapExpect: ports.length }),
    store: replicatedState({ storage: lmdbReplica({ dir: `${dir}/states` }) }),
  };
}

async function start(options: MemberOptions): Promise<() => MemberStatus> {
  for (let number = 0; number < showsMax; number += 1) showIds.add(showIdOf(number));
  const { store, ...plugins } = pluginsFor(options);
  const metrics = prometheus();
  const cluster = new ClusterManager({
    clusterName: 'tickets',
    nodeName: `node-${options.port}`,
    host: '127.0.0.1',
    port: options.port,
    transport: tcp({ secret: 'the secret of a cluster that exists only in this benchmark' }),
    logLevel: 'warn',
    metrics,
    ...plugins,
  });
  const [web, server] = [createGateway(hostShop(cluster, { store })), createServer()];
  web.attach(server);
  await cluster.open(web);
  await cluster.start();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return () => ({
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/actors`,
    isServing:
      cluster.health().ready &&
      cluster.inspect().shards.every(({ owned, total = Infinity }) => owned >= Math.floor(total / 4)),
    lostLeases: Number(/^actor_leases_lost_total (\d+)/m.exec(metrics.text())?.[1]),
  });
}

let readStatus: (() => MemberStatus) | undefined;
serve<MemberRequest, MemberStatus | undefined>(async (request) => {
  if (request.kind === 'start') readStatus = await start(request);
  return readStatus?.();
});

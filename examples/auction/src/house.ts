// Sets up a node of the auction house: the cluster, the auction entities and the catalogue.

import { ClusterManager, type EntityHandle, replicatedState } from '@actor/cluster';
import { type ActorRef, silentLogger } from '@actor/core';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { type Auction, auction } from './auction.ts';
import { type Catalogue, catalogue as list } from './catalogue.ts';

export interface House {
  readonly auctions: EntityHandle<typeof Auction>;
  readonly catalogue: ActorRef<typeof Catalogue>;
}

export function openHouse(cluster: ClusterManager): House {
  const store = replicatedState();
  const catalogue = cluster.singleton(list, { name: 'house', store });
  const auctions = cluster.entities(auction, { store, args: () => ({ catalogue }) });
  return { auctions, catalogue };
}

export interface NodeOptions {
  readonly nodeName: string;
  /** The data directory. Each node stores its Raft log in a subdirectory. */
  readonly dir: string;
  readonly secret: string;
  readonly joinAddresses?: readonly string[];
}

export async function startNode({ nodeName, dir, secret, joinAddresses = [] }: NodeOptions) {
  const cluster = new ClusterManager({
    clusterName: 'auction-house',
    nodeName,
    joinAddresses,
    transport: tcp({ secret }),
    consensus: raft({ storage: fileStorage({ dir: `${dir}/${nodeName}` }) }),
    bootstrapExpect: 3, // bootstrap with three nodes, so the cluster can lose any one of them
    logger: silentLogger, // the demo prints its own output
  });
  const house = openHouse(cluster);
  await cluster.start();
  return { cluster, ...house };
}

// The backend that stores states on the nodes' own disks. The names of its directories are part of the stored data.

import { replicatedState } from '@actor/cluster';
import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { fileStorage, raft } from '@actor/raft';
import { lmdbReplica, lmdbStateStore } from '@actor/storage-lmdb';
import { memory } from '@actor/transport-memory';
import { existsSync, readdirSync } from 'node:fs';
import { resolve } from 'node:path';
import type { Backend, NodeConfig } from '../backend.ts';
import { readNodeAddress, readTransport } from '../node-network.ts';
import { isDevelopment, isSet, readDataDir, readFlag, readSetting } from '../settings.ts';
import { requireUnusedName } from './name-check.ts';
import { exitWithError } from '../exit.ts';

/** The options of {@link raftBackend}. A standalone process uses only `valueMaxBytes`. */
export interface RaftBackendOptions {
  /**
   * The discovery plugin. With it, `bootstrapExpect` is required, and `@actor/discovery-static` is not.
   * @defaultValue the addresses in `NODES`
   */
  readonly discovery?: NodeConfig['discovery'] | undefined;
  /**
   * The least number of nodes in a new cluster. Without `discovery`, it also waits for every address in `NODES`.
   * @defaultValue the number of addresses in `NODES`
   */
  readonly bootstrapExpect?: number | undefined;
  /**
   * The transport plugin.
   * @defaultValue TCP, with `CLUSTER_SECRET` or the certificate files
   */
  readonly transport?: NodeConfig['transport'] | undefined;
  /**
   * The maximum size of one entity's state, in bytes. In a cluster, a state must also fit into the transport's
   * `frameMaxBytes`.
   * @defaultValue that of `replicatedState()`, or of `lmdbStateStore()` in a standalone process
   */
  readonly valueMaxBytes?: number | undefined;
  /**
   * The maximum size of the replicated store, in bytes. Only its disk limits a standalone process.
   * @defaultValue that of `replicatedState()`
   */
  readonly totalMaxBytes?: number | undefined;
}

const raftBackendOptions: OptionTable<RaftBackendOptions, keyof RaftBackendOptions> = new OptionTable(
  {
    discovery: { rule: rules.callable },
    bootstrapExpect: { rule: rules.whole(1) },
    transport: { rule: rules.callable },
    valueMaxBytes: { rule: rules.whole(1) },
    totalMaxBytes: { rule: rules.whole(1) },
  },
  {
    isUnsafeToIgnore: () => true,
    together: ({ discovery, bootstrapExpect }) => ({
      bootstrapExpect:
        discovery !== undefined &&
        bootstrapExpect === undefined &&
        'is required with discovery. Set it to the number of nodes',
    }),
  },
);

/**
 * Returns the backend that replicates states with Raft, and stores them in `DATA_DIR`. With `STANDALONE`, which is the
 * default in development, it runs one process that stores them in a local file.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option.
 *
 * @example
 * await serve(app, { name: 'shop', backend: raftBackend() });
 * @example
 * raftBackend({ discovery: dns({ type: 'srv', name: '_actor._tcp.shop.internal' }), bootstrapExpect: 3 });
 */
export async function raftBackend(options: RaftBackendOptions = {}): Promise<Backend> {
  const { discovery, bootstrapExpect, valueMaxBytes, totalMaxBytes } = raftBackendOptions.read(options);
  // Two standalone processes would each have their own states, so production never defaults to standalone.
  if (readFlag('STANDALONE', isDevelopment())) return standalone(readDataDir(), valueMaxBytes);

  const nodeName = readSetting(
    'NODE_NAME',
    Boolean,
    'a unique name, or set STANDALONE=true to run only one process',
  );
  const dataDir = readDataDir();
  const forceBootstrap = readFlag('FORCE_BOOTSTRAP', false);
  const nodes = discovery === undefined ? readNodes() : [];
  const storage = readFlag('STATES_ON_DISK', true) ? lmdbReplica({ dir: `${dataDir}/states` }) : undefined;
  const { transport, followCertificates } = readTransport(options.transport);
  // Only a write that is within this limit as a whole can be replicated as a patch.
  const proposalMaxBytes = valueMaxBytes && valueMaxBytes + 1_048_576;
  const config = {
    nodeName,
    ...readNodeAddress(),
    transport,
    // This import is dynamic, so that an application with another discovery needn't install the package.
    discovery: discovery ?? (await import('@actor/discovery-static')).staticDiscovery(nodes),
    bootstrapExpect: forceBootstrap ? 1 : (bootstrapExpect ?? nodes.length),
    consensus: raft({
      storage: fileStorage({ dir: `${dataDir}/raft` }),
      // An absent node may already have the data. A count can't ensure that, because NODES may leave out this node.
      bootstrapWithAll: discovery === undefined,
      forceBootstrap,
      proposalMaxBytes,
    }),
  };
  return {
    config,
    store: replicatedState({ storage, valueMaxBytes, totalMaxBytes }),
    async beforeStart(cluster, final) {
      await requireUnusedName(final);
      checkDataDir(dataDir, 'raft', final);
      await followCertificates?.(cluster, final);
    },
  };
}

function standalone(dataDir: string, valueMaxBytes: number | undefined): Backend {
  if (isSet('NODES'))
    console.warn('This process is standalone, and ignores NODES. To join those nodes, set STANDALONE=false.');
  return {
    config: { nodeName: 'standalone', transport: memory() },
    store: lmdbStateStore({ dir: `${dataDir}/standalone`, valueMaxBytes }),
    stateLoss: 'accepted',
    shutdown: { drainMs: 0 },
    beforeStart: (_, config) => checkDataDir(dataDir, 'standalone', config),
  };
}

function readNodes(): string[] {
  const split = (text: string) => text.split(',').map((address) => address.trim());
  // With a repeated address, a new cluster would wait for a node that doesn't exist.
  const isList = (text: string) =>
    split(text).every(
      (address, index, all) => /^[^\s;]+:\d+$/.test(address) && all.indexOf(address) === index,
    );
  return split(readSetting('NODES', isList, 'a list of different addresses, such as one:8081,two:8081'));
}

/** The stores, by the names of their directories. */
const stores = {
  standalone: { owner: 'a standalone process', setting: 'STANDALONE=true' },
  raft: { owner: 'a member of a cluster', setting: 'STANDALONE=false' },
} as const;

/**
 * Keeps a node from starting empty beside its own data. A standalone process and a member of a cluster have different
 * stores in DATA_DIR, and once both stores have been written to, they can't be merged.
 *
 * Ends the process if only the other store has data, unless the node is in maintenance mode to import that data.
 */
function checkDataDir(dataDir: string, own: keyof typeof stores, config: NodeConfig): void {
  const other = own === 'raft' ? 'standalone' : 'raft';
  const [ownDir, otherDir] = [resolve(dataDir, own), resolve(dataDir, other)];
  const isNew = !hasData(ownDir);
  if (hasData(otherDir)) {
    const conflict = `This process runs as ${stores[own].owner}, but ${otherDir} has the data of ${stores[other].owner}.`;
    if (isNew && !(config.maintenance ?? readFlag('ACTOR_MAINTENANCE', false)))
      exitWithError(`${conflict} It refuses to start empty.
- To use that data, set ${stores[other].setting}.
- To move it, run "npx @actor/serve export FILE" with the old settings, and then "npx @actor/serve import FILE" with the new ones. Both times, start all nodes with ACTOR_MAINTENANCE=1.
- To start without it, set another DATA_DIR.`);
    console.warn(`${conflict} That data is ignored. Remove it when you no longer need it.`);
  }
  if (isNew) console.log(`Creating a new store in ${ownDir}`);
}

/** A new volume, a file manager or a command that only took the directory's lock leaves files, but no data. */
const hasData = (dir: string): boolean =>
  existsSync(dir) && readdirSync(dir).some((name) => !/^(lost\+found$|\.|lock-)/.test(name));

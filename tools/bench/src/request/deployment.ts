// Manages the server processes of one contender, and their database. All of them are descendants of this
// process, which only generates the load.
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import { pollUntil } from '../poll.ts';
import { Database } from '../postgres/database.ts';
import type { Counts, ServerOptions, Usage } from './contender.ts';
import type { ServerRequest, ServerResponse } from './server.ts';

type SharedOptions = Omit<ServerOptions, 'self' | 'webPort'>;

const contenders: Readonly<Record<string, readonly [kind: ServerOptions['kind'], servers: number]>> = {
  fastify: ['fastify', 1],
  workerd: ['workerd', 1],
  restate: ['restate', 1],
  lmdb: ['lmdb', 1],
  postgres: ['postgres', 1],
  postgresThree: ['postgres', 3],
  postgresHinted: ['postgres', 3],
  raft: ['raft', 1],
  raftThree: ['raft', 3],
};

export class Deployment {
  readonly webPorts: readonly number[];
  readonly #options: SharedOptions;
  readonly #database: Database | undefined;
  readonly #servers: Child<ServerRequest, ServerResponse>[] = [];

  private constructor(options: SharedOptions, webPorts: readonly number[], database: Database | undefined) {
    this.#options = options;
    this.webPorts = webPorts;
    this.#database = database;
  }

  /** Starts the contender's database, if it has one, but not its servers. */
  static async create(
    contender: string,
    dir: string,
    { isCold = false, isLarge = false } = {},
  ): Promise<Deployment> {
    const [kind, servers] = contenders[contender] ?? [];
    if (kind === undefined || servers === undefined) throw new Error(`Unknown contender "${contender}".`);
    const database = kind === 'fastify' || kind === 'postgres' ? await Database.start(dir) : undefined;
    const ports = await freePorts(2 * servers);
    const [clusterPorts, connectionString] = [ports.slice(servers), database?.connectionString];
    return new Deployment(
      {
        kind,
        clusterPorts,
        dir,
        connectionString,
        isCold,
        isLarge,
        hasHints: contender === 'postgresHinted',
      },
      ports.slice(0, servers),
      database,
    );
  }

  get kind(): ServerOptions['kind'] {
    return this.#options.kind;
  }

  get hasHints(): boolean {
    return this.#options.hasHints;
  }

  /** Starts the servers, and resolves when all of them listen. */
  async startServers(): Promise<void> {
    await Promise.all(
      this.webPorts.map((webPort, self) => {
        const server = new Child<ServerRequest, ServerResponse>(new URL('server.js', import.meta.url));
        this.#servers.push(server);
        return server.ask({ kind: 'start', options: { ...this.#options, self, webPort } });
      }),
    );
  }

  settle(): Promise<void> {
    return pollUntil('the shards to be spread', async () =>
      (await this.#askAll('status')).every(({ isSettled }) => isSettled),
    );
  }

  /** Returns the sums over all servers. `walBytes` includes the database's log. */
  async counts(): Promise<Counts> {
    const all = await this.#askAll('status');
    const walBytes = sum(all, 'walBytes') + ((await this.#database?.walBytes()) ?? 0);
    return { loads: sum(all, 'loads'), loaded: sum(all, 'loaded'), walBytes };
  }

  /** Returns the sums over all servers, without the database. */
  async usage(): Promise<Usage> {
    const all = await this.#askAll('usage');
    return { processorMs: sum(all, 'processorMs'), wakeUps: sum(all, 'wakeUps') };
  }

  async storedChanges(): Promise<number | undefined> {
    return (await this.#servers[0]?.ask({ kind: 'stored' }))?.stored;
  }

  async stop(): Promise<void> {
    // A peer's executable must have ended before its files are deleted.
    if (this.kind === 'workerd' || this.kind === 'restate') await this.#askAll('shutDown');
    await Promise.all(this.#servers.splice(0).map((server) => server.stop()));
    await this.#database?.stop();
  }

  #askAll(kind: 'status' | 'usage' | 'shutDown'): Promise<ServerResponse[]> {
    return Promise.all(this.#servers.map((server) => server.ask({ kind })));
  }
}

const sum = (all: readonly ServerResponse[], key: keyof Counts | keyof Usage): number =>
  all.reduce((total, response) => total + (response[key] ?? 0), 0);

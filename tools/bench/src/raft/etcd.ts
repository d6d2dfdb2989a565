// Runs a real three-member etcd cluster, with clients in this process that connect to the leader.
import { type ChildProcess, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../testing/free-port.mjs';
import { type ServerCommand, startServer } from '../server-process.ts';
import type { Sample } from '../workload.ts';
import { type Cluster, electionTimeoutMs, members } from './cluster.ts';
import { EtcdClient } from './etcd-client.ts';
import { fill, load, type Load, waitForWrite } from './store.ts';

const finder = fileURLToPath(new URL('../../../servers/etcd.mjs', import.meta.url));
const pollIntervalMs = 20;

function findEtcd(): string {
  const { stdout } = spawnSync(process.execPath, [finder], { encoding: 'utf8' });
  const { folder, why } = JSON.parse(stdout) as { readonly folder?: string; readonly why?: string };
  if (folder === undefined) throw new Error(`etcd is not available: ${why}.`);
  return `${folder}/etcd`;
}

class Member {
  readonly #command: ServerCommand;
  readonly #url: string;
  #server: ChildProcess | undefined;
  #client: EtcdClient | undefined;

  constructor(program: string, dir: string, ports: readonly number[], index: number) {
    const url = (at: number): string => `http://127.0.0.1:${ports[at]}`;
    const [name, own, peer] = [`member-${index}`, url(index), url(members + index)];
    const all = Array.from({ length: members }, (_, at) => `member-${at}=${url(members + at)}`);
    this.#url = own;
    const args = [
      ...['--name', name, '--data-dir', `${dir}/${name}`, '--initial-cluster', all.join()],
      ...['--listen-client-urls', own, '--advertise-client-urls', own],
      ...['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
      ...[
        '--election-timeout',
        String(electionTimeoutMs),
        '--heartbeat-interval',
        String(electionTimeoutMs / 10),
      ],
    ];
    this.#command = { program, args, logFile: `${dir}/${name}.log` };
  }

  get client(): EtcdClient {
    if (this.#client === undefined) throw new Error('The member is not started.');
    return this.#client;
  }

  /** Starts the member, and resolves when it knows a leader and has applied all committed entries. */
  async start(): Promise<void> {
    this.#server = await startServer(this.#command, async () => {
      this.#client = await EtcdClient.connect(this.#url).catch(() => undefined);
      return this.#client !== undefined;
    });
    await this.client.read(0);
  }

  async kill(): Promise<void> {
    if (this.#server === undefined) return;
    const exited = once(this.#server, 'exit');
    this.#server.kill('SIGKILL');
    this.#client?.close();
    await exited;
  }
}

export class EtcdCluster implements Cluster {
  readonly #members: readonly Member[];
  #killed: Member | undefined;

  private constructor(all: readonly Member[]) {
    this.#members = all;
  }

  static async start(dir: string): Promise<EtcdCluster> {
    const program = findEtcd();
    const ports = await freePorts(2 * members);
    const all = Array.from({ length: members }, (_, index) => new Member(program, dir, ports, index));
    await Promise.all(all.map((member) => member.start()));
    const cluster = new EtcdCluster(all);
    await fill((await cluster.#leader()).client);
    return cluster;
  }

  async load(what: Load, roundMs: number): Promise<Sample> {
    return load((await this.#leader()).client, what, roundMs);
  }

  async killLeader(): Promise<void> {
    const leader = await this.#leader();
    this.#killed = leader;
    const exited = leader.kill();
    const survivor = this.#members.find((member) => member !== leader) ?? leader;
    await waitForWrite(survivor.client);
    await exited;
  }

  async restore(): Promise<void> {
    await this.#killed?.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill()));
  }

  async #leader(): Promise<Member> {
    for (const member of this.#members) if (await member.client.isLeader()) return member;
    await pause(pollIntervalMs);
    return this.#leader();
  }
}

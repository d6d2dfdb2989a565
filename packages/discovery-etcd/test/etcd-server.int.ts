// A real etcd for tests. tools/servers/etcd.mjs finds or downloads the binary. It runs on free ports with its data in
// a temporary directory, and a test can kill, pause or wipe it.

import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { freePorts } from '../../../tools/testing/free-port.mjs';

const finder = fileURLToPath(new URL('../../../tools/servers/etcd.mjs', import.meta.url));
const found = JSON.parse(spawnSync(process.execPath, [finder], { encoding: 'utf8' }).stdout) as {
  readonly folder?: string;
  readonly why?: string;
};
const folder = found.folder ?? '';

/** Whether etcd is available. Without it the tests are skipped, unless REQUIRE_ETCD is set. */
export const hasEtcd: boolean = found.folder !== undefined;
if (!hasEtcd && process.env['REQUIRE_ETCD']) throw new Error(`etcd is required, but ${found.why}.`);
if (!hasEtcd) console.warn(`\n  !! The tests against a real etcd are SKIPPED: ${found.why}.\n`);

export interface ServerOptions {
  /** Additional command-line arguments for etcd. */
  readonly args?: readonly string[];
  /** The scheme of the client URL. */
  readonly scheme?: 'http' | 'https';
}

/** The ports of all members of an etcd cluster, and the index of this member. */
interface Peers {
  readonly clients: readonly number[];
  readonly peers: readonly number[];
  readonly index: number;
}

export class EtcdServer {
  readonly url: string;
  readonly #args: readonly string[];
  readonly #data: string;
  readonly #peers: Peers;
  #process: ChildProcess | undefined;
  #log = '';
  #onLogOutput: () => void = () => {};

  private constructor({ clients, peers, index }: Peers, options: ServerOptions) {
    this.#peers = { clients, peers, index };
    const port = clients[index];
    const { scheme = 'http' } = options;
    // Since Node 26, a TLS server name must be a DNS name.
    this.url = `${scheme}://${scheme === 'https' ? 'localhost' : '127.0.0.1'}:${port}`;
    this.#data = mkdtempSync(join(tmpdir(), 'actor-etcd-'));
    this.#args = [
      ...['--data-dir', join(this.#data, 'data'), '--name', `member-${port}`],
      ...['--listen-client-urls', `${scheme}://127.0.0.1:${port}`, '--advertise-client-urls', this.url],
      // A short election timeout also lets etcd grant short leases.
      ...['--heartbeat-interval', '50', '--election-timeout', '250'],
      ...peerArgs(peers, index, clients),
      ...(options.args ?? []),
    ];
  }

  static async start(options: ServerOptions = {}): Promise<EtcdServer> {
    const [port = 0, peerPort = 0] = await freePorts(2);
    const server = new EtcdServer({ clients: [port], peers: [peerPort], index: 0 }, options);
    await server.run();
    return server;
  }

  /** Starts an etcd cluster with `count` members. */
  static async startMembers(count: number): Promise<readonly EtcdServer[]> {
    const ports = await freePorts(2 * count);
    const [clients, peers] = [ports.slice(0, count), ports.slice(count)];
    const members = clients.map((_, index) => new EtcdServer({ clients, peers, index }, {}));
    await Promise.all(members.map((member) => member.run()));
    return members;
  }

  /** Adds a learner to this server's cluster, of which this server must be the only member. */
  async addLearner(): Promise<EtcdServer> {
    const [port = 0, peerPort = 0] = await freePorts(2);
    this.ctl('member', 'add', `member-${port}`, '--learner', '--peer-urls', `http://127.0.0.1:${peerPort}`);
    const { clients, peers } = this.#peers;
    const learner = new EtcdServer(
      { clients: [...clients, port], peers: [...peers, peerPort], index: clients.length },
      { args: ['--initial-cluster-state', 'existing'] },
    );
    await learner.run();
    return learner;
  }

  /** Starts the process on its existing data, and resolves when it serves clients. */
  async run(): Promise<void> {
    const child = spawn(join(folder, 'etcd'), this.#args, { stdio: ['ignore', 'ignore', 'pipe'] });
    this.#process = child;
    this.#log = '';
    child.stderr.setEncoding('utf8').on('data', (text: string) => {
      this.#log += text;
      this.#onLogOutput();
    });
    await Promise.race([
      this.logged('ready to serve client requests'),
      once(child, 'exit').then(([code]) => {
        throw new Error(`etcd exited with code ${String(code)}:\n${this.#log.slice(-2_000)}`);
      }),
    ]);
  }

  /** Resolves when etcd has logged `text` since its last start. */
  async logged(text: string): Promise<void> {
    while (!this.#log.includes(text)) await new Promise<void>((resolve) => (this.#onLogOutput = resolve));
  }

  async kill(): Promise<void> {
    const child = this.#process;
    this.#process = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill('SIGKILL');
    await once(child, 'exit');
  }

  /** Deletes the data, so that the next run is a new etcd at the same address. */
  wipe(): void {
    rmSync(join(this.#data, 'data'), { recursive: true });
  }

  pause(): void {
    this.#process?.kill('SIGSTOP');
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  /** Lists the keys with this prefix without blocking the event loop, which the nodes of a test share. Use it for polling. */
  async keys(prefix: string): Promise<readonly string[]> {
    const args = ['--endpoints', this.url, 'get', '--prefix', '--keys-only', prefix];
    const env = { ...process.env, ETCDCTL_API: '3' };
    const { stdout } = await promisify(execFile)(join(folder, 'etcdctl'), args, { env });
    return stdout.split('\n').filter(Boolean);
  }

  /** Runs etcdctl and returns its output. */
  ctl(...args: readonly string[]): string {
    const { status, stdout, stderr } = spawnSync(
      join(folder, 'etcdctl'),
      ['--endpoints', this.url, ...args],
      {
        encoding: 'utf8',
        env: { ...process.env, ETCDCTL_API: '3' },
      },
    );
    if (status !== 0) throw new Error(`etcdctl ${args.join(' ')}: ${stderr}`);
    return stdout;
  }

  async close(): Promise<void> {
    await this.kill();
    rmSync(this.#data, { recursive: true, force: true });
  }
}

function peerArgs(peers: readonly number[], index: number, clients: readonly number[]): readonly string[] {
  const url = (port: number | undefined): string => `http://127.0.0.1:${port}`;
  const cluster = peers.map((port, each) => `member-${clients[each]}=${url(port)}`).join(',');
  const own = url(peers[index]);
  return [
    ...['--listen-peer-urls', own, '--initial-advertise-peer-urls', own],
    ...['--initial-cluster', cluster],
  ];
}

// Runs three processes with one @actor/raft node each. The clients run inside one of them, as in a real
// application.
import { freePorts } from '../../../testing/free-port.mjs';
import { Child } from '../child.ts';
import type { Sample } from '../workload.ts';
import { type Cluster, members } from './cluster.ts';
import type { MemberRequest } from './member.ts';
import type { NodeOptions } from './node.ts';
import type { Load } from './store.ts';

type Member = Child<MemberRequest, Sample>;

export interface OursOptions {
  /** The log directory, or undefined to keep the logs in memory. */
  readonly dir: string | undefined;
  readonly clientsAt: 'leader' | 'follower';
}

export class OurCluster implements Cluster {
  readonly #options: OursOptions;
  readonly #addresses: NodeOptions['addresses'];
  readonly #members: Member[] = [];
  #killed = 0;

  private constructor(options: OursOptions, ports: readonly number[]) {
    this.#options = options;
    this.#addresses = ports.map((port) => ({ host: '127.0.0.1', port }));
  }

  static async start(options: OursOptions): Promise<OurCluster> {
    const cluster = new OurCluster(options, await freePorts(members));
    await Promise.all(cluster.#addresses.map((_, index) => cluster.#start(index)));
    await (await cluster.#clientMember()).ask({ kind: 'fill' });
    return cluster;
  }

  async load(load: Load, roundMs: number): Promise<Sample> {
    return (await this.#clientMember()).ask({ kind: 'load', load, roundMs });
  }

  async killLeader(): Promise<void> {
    this.#killed = await this.#leader();
    const exited = this.#member(this.#killed).kill();
    await this.#member((this.#killed + 1) % members).ask({ kind: 'write' });
    await exited;
  }

  restore(): Promise<void> {
    return this.#start(this.#killed);
  }

  async stop(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.stop()));
  }

  async #start(self: number): Promise<void> {
    const member: Member = new Child(new URL('member.js', import.meta.url));
    this.#members[self] = member;
    const dir = this.#options.dir && `${this.#options.dir}/${self}`;
    await member.ask({ kind: 'start', options: { self, dir, addresses: this.#addresses } });
  }

  /** Returns the member that runs the clients. */
  async #clientMember(): Promise<Member> {
    const leader = await this.#leader();
    return this.#member(this.#options.clientsAt === 'leader' ? leader : (leader + 1) % members);
  }

  async #leader(): Promise<number> {
    const { leader = Number.NaN } = await this.#member((this.#killed + 1) % members).ask({ kind: 'leader' });
    return leader;
  }

  #member(index: number): Member {
    const member = this.#members[index];
    if (member === undefined) throw new Error(`Member ${index} does not exist.`);
    return member;
  }
}

// Runs a cluster of node processes, and measures failover and graceful leave.
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import type { Sample } from '../workload.ts';
import type { MemberAnswer, MemberRequest } from './member.ts';
import type { NodeOptions } from './node.ts';

type Member = Child<MemberRequest, MemberAnswer>;

export interface ClusterOptions extends Pick<NodeOptions, 'mode' | 'preset' | 'dir' | 'database'> {
  readonly size: number;
}

/** How long to probe: long enough for a leaving node to hand off all its shards. */
const probeMs = 3_000;

export class Cluster {
  readonly #options: ClusterOptions;
  readonly #ports: readonly number[];
  readonly #members = new Map<number, Member>();

  private constructor(options: ClusterOptions, ports: readonly number[]) {
    this.#options = options;
    this.#ports = ports;
  }

  static async start(options: ClusterOptions): Promise<Cluster> {
    const cluster = new Cluster(options, await freePorts(options.size));
    await Promise.all(cluster.#ports.map((_, self) => cluster.#start(self)));
    return cluster;
  }

  /** Kills an entity's owner, and measures the time until another node replies for the entity. */
  async failOver(role: 'leader' | 'follower'): Promise<Sample> {
    const owner = await this.#victim(role);
    const client = this.#member((owner + 1) % this.#options.size);
    const { id = '' } = await client.ask({ kind: 'find', at: owner });
    const startMs = performance.now();
    const exited = this.#member(owner).kill();
    this.#members.delete(owner);
    await client.ask({ kind: 'moved', id, from: owner });
    const lostMs = performance.now() - startMs;
    await exited;
    return { lostMs };
  }

  /** Measures asks from one node while another node leaves. */
  async leave(): Promise<Sample> {
    const leaver = await this.#victim('follower');
    const client = this.#member((leaver + 1) % this.#options.size);
    await client.ask({ kind: 'find', at: leaver });
    const probing = client.ask({ kind: 'probe', forMs: probeMs });
    await this.#member(leaver).stop();
    this.#members.delete(leaver);
    return (await probing).sample ?? {};
  }

  /** Runs a measurement on the first node. */
  async measure(request: MemberRequest): Promise<Sample> {
    return (await this.#member(0).ask(request)).sample ?? {};
  }

  async compare(roundMs: number): Promise<Sample> {
    const address = `tcp://127.0.0.1:${this.#ports[1]}/plain`;
    return this.measure({ kind: 'compare', other: 1, address, roundMs });
  }

  /** Kills all nodes, because a graceful stop would make the last ones wait for a quorum. */
  async stop(): Promise<void> {
    await Promise.all([...this.#members.values()].map((member) => member.kill()));
  }

  async #start(self: number): Promise<void> {
    const member: Member = new Child(new URL('member.js', import.meta.url), ['--expose-gc']);
    this.#members.set(self, member);
    const { mode, preset, dir, database } = this.#options;
    const options = { mode, preset, database, self, ports: this.#ports, dir: `${dir}/${self}` };
    await member.ask({ kind: 'start', options });
  }

  async #victim(role: 'leader' | 'follower'): Promise<number> {
    const { leader = 0 } = await this.#member(0).ask({ kind: 'leader' });
    return role === 'leader' ? leader : (leader + 1) % this.#options.size;
  }

  #member(index: number): Member {
    const member = this.#members.get(index);
    if (member === undefined) throw new Error(`Member ${index} does not exist.`);
    return member;
  }
}

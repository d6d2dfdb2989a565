// Manages the processes of a run with duplicates. The processes of one node advertise the same address, at which
// none of them can be reached, like containers that all use 127.0.0.1. They can still dial the other nodes.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { RandomStream } from '@actor/core/testkit';
import { DatabaseServer } from './database-server.ts';
import type { ProcessPlan, Step } from './duplicate-plan.ts';
import { FaultProxy } from './fault-proxy.ts';
import type { Invariants } from './invariants.ts';
import type { NodeOptions, Report } from './messages.ts';
import { NodeProcess } from './node-process.ts';

export interface DuplicateGroupOptions {
  readonly random: RandomStream;
  readonly invariants: Invariants;
  readonly tell: (line: string) => void;
}

interface Member {
  readonly process: NodeProcess;
  readonly proxy: FaultProxy;
  readonly aheadMs: number;
  readonly isDuplicate: boolean;
  /** True once the process was killed, or has failed with ACTOR_NAME_TAKEN. */
  hasEnded: boolean;
}

const leaseMs = 2_000;
const mishapRate = 0.2;

export class DuplicateGroup {
  readonly server: DatabaseServer = new DatabaseServer();
  readonly #options: DuplicateGroupOptions;
  readonly #members: Member[] = [];
  readonly #sharedAddress = createServer((socket) => socket.destroy());

  constructor(options: DuplicateGroupOptions) {
    this.#options = options;
  }

  /** The running processes of all nodes. */
  get nodes(): readonly NodeProcess[] {
    return this.#members.flatMap(({ process, hasEnded }) => (process.isRunning && !hasEnded ? process : []));
  }

  /** The processes of the duplicated node that have not ended, oldest first. */
  get survivors(): readonly Member[] {
    return this.#members.filter(({ isDuplicate, hasEnded }) => isDuplicate && !hasEnded);
  }

  async start(nodeCount: number): Promise<void> {
    await this.server.create();
    await once(this.#sharedAddress.listen(0, '127.0.0.1'), 'listening');
    await this.#startDuplicate(0, { clockStepMs: 0, leaseMs });
    for (let number = 2; number <= nodeCount; number += 1)
      await this.#startProcess({ nodeName: `node-${number}`, aheadMs: 0, leaseMs });
    await Promise.all(this.#members.map(({ process }) => process.started));
  }

  /** Starts the processes of a step, and resolves when its fault has ended. */
  async runStep(step: Step): Promise<void> {
    const [previous] = this.survivors;
    if (previous !== undefined && step.kind !== 'duplicate') {
      previous.hasEnded = true;
      await previous.process.kill();
    }
    for (const plan of step.processes) await this.#startDuplicate(previous?.aheadMs ?? 0, plan);
    // A busy machine needs many seconds to start a process, which must not count as time to recover.
    await Promise.all(this.survivors.map(({ process }) => process.started));
    const [oldest] = this.survivors;
    if (oldest !== undefined) await this.#injectFault(oldest, step);
  }

  async end(): Promise<void> {
    for (const { process, proxy } of this.#members) {
      await process.kill();
      proxy.close();
    }
    this.#sharedAddress.close();
    await this.server.remove();
  }

  async #injectFault({ process, proxy }: Member, { fault, faultMs }: Step): Promise<void> {
    if (fault === 'none') return;
    if (fault === 'pause') process.pause();
    else if (fault === 'silence') proxy.block();
    else if (fault === 'mishaps') proxy.faultRate = mishapRate;
    else await this.server.stop('SIGQUIT');
    await pause(faultMs);
    process.resume();
    proxy.unblock();
    proxy.faultRate = 0;
    if (fault === 'server-crash') await this.server.start();
  }

  #startDuplicate(previousAheadMs: number, { clockStepMs, ...plan }: ProcessPlan): Promise<void> {
    const { port: sharedPort } = this.#sharedAddress.address() as AddressInfo;
    const aheadMs = previousAheadMs + clockStepMs;
    return this.#startProcess({ ...plan, nodeName: 'node-1', aheadMs, sharedPort });
  }

  async #startProcess(
    options: Pick<NodeOptions, 'nodeName' | 'aheadMs' | 'leaseMs' | 'sharedPort'>,
  ): Promise<void> {
    const { random, invariants, tell } = this.#options;
    const label = `process ${this.#members.length + 1}`;
    const proxy = new FaultProxy(this.server.socket, random.fork(label));
    await proxy.listen();
    const onReport = (report: Report): void => {
      if (report.kind === 'holding') invariants.held(report.holding);
      else if (report.kind === 'broken') invariants.broken(report.why);
      else if (report.kind === 'said') tell(`${label}, ${report.text}`);
      else if (report.kind === 'replaced') member.hasEnded = true;
    };
    const { connectionString } = proxy;
    const unused = { hasTicketEvents: false, subscriptions: undefined, transfers: undefined };
    const process = new NodeProcess(
      { ...options, ...unused, connectionString, after: 0, program: 1 },
      onReport,
    );
    const isDuplicate = options.sharedPort !== undefined;
    const member: Member = { process, proxy, aheadMs: options.aheadMs, isDuplicate, hasEnded: false };
    this.#members.push(member);
  }
}

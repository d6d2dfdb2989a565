// Manages the nodes and the database of a run, and applies faults to them.
import { setTimeout as pause } from 'node:timers/promises';
import type { RandomStream } from '@actor/core/testkit';
import type { Observation } from '../transfers/transfer.ts';
import { DatabaseServer } from './database-server.ts';
import type { DatabaseFault } from './faults.ts';
import type { NodeOptions, Report } from './messages.ts';
import { NodeProcess } from './node-process.ts';
import type { Invariants } from './invariants.ts';
import { FaultProxy } from './fault-proxy.ts';

export interface GroupOptions extends Pick<NodeOptions, 'subscriptions'> {
  readonly names: readonly string[];
  readonly hasTransfers: boolean;
  readonly hasTicketEvents: boolean;
  /** The share of the processes that have the option `fastFailover`. */
  readonly fastShare: number;
  readonly hasPooler: boolean;
  readonly observe: (observation: Observation) => void;
  readonly random: RandomStream;
  readonly invariants: Invariants;
  readonly tell: (line: string) => void;
}

export const failedStatements = 'unawaited statements that failed';

interface Member {
  readonly name: string;
  readonly proxy: FaultProxy;
  process: NodeProcess | undefined;
  aheadMs: number;
  /** The number of active faults that keep the node down. It restarts when the last one ends. */
  downCount: number;
}

export class Group {
  readonly server: DatabaseServer;
  /** The number of leases that `fastFailover` has ended, according to the nodes' logs. */
  #fastFailoverCount = 0;
  #failedStatementCount = 0;
  readonly #options: GroupOptions;
  readonly #members: ReadonlyMap<string, Member>;
  /** The number of active faults that keep the server down. */
  #downCount = 0;
  /** The queue that serializes operations on the server. */
  #serverQueue: Promise<void> = Promise.resolve();

  constructor(options: GroupOptions) {
    const { names, random } = options;
    this.#options = options;
    this.server = new DatabaseServer(options);
    const memberOf = (name: string): Member => ({
      name,
      process: undefined,
      aheadMs: 0,
      downCount: 0,
      proxy: new FaultProxy(this.server.socket, random.fork(`way of ${name}`)),
    });
    this.#members = new Map(names.map((name) => [name, memberOf(name)]));
  }

  get names(): readonly string[] {
    return this.#options.names;
  }

  get counts(): Readonly<Record<string, number>> {
    return {
      [failedStatements]: this.#failedStatementCount,
      ...(this.#options.fastShare > 0 && { 'fast failovers': this.#fastFailoverCount }),
    };
  }

  /** The running nodes. */
  get nodes(): readonly NodeProcess[] {
    return [...this.#members.values()].flatMap(({ process }) => (process?.isRunning === true ? process : []));
  }

  /** True if all nodes are running. */
  get areAllRunning(): boolean {
    return this.nodes.length === this.#members.size;
  }

  async start(): Promise<void> {
    await this.server.create();
    this.#options.tell('the server has started');
    for (const { proxy } of this.#members.values()) await proxy.listen();
    await Promise.all([...this.#members.values()].map((member) => this.#startNode(member)?.started));
  }

  /** Injects a fault, and resolves when it has ended. */
  async injectFault(fault: DatabaseFault): Promise<void> {
    const { tell } = this.#options;
    tell(`fault started: ${JSON.stringify(fault)}`);
    const { forMs } = fault;
    const member = 'node' in fault ? this.#members.get(fault.node) : undefined;
    switch (fault.kind) {
      case 'kill':
      case 'leave': {
        if (member === undefined) return;
        member.downCount += 1;
        const { process } = member;
        if (fault.kind === 'kill') await process?.kill();
        else process?.ask({ what: 'stop' }).catch(() => {});
        await pause(forMs);
        await process?.kill();
        member.downCount -= 1;
        if (member.downCount === 0 && member.process === process) this.#startNode(member);
        break;
      }
      case 'pause': {
        const process = member?.process;
        process?.pause();
        await pause(forMs);
        process?.resume();
        break;
      }
      case 'node-clock':
        if (member !== undefined) this.#moveClock(member, fault.byMs);
        break;
      case 'database-clock':
        await this.#enqueue(() => this.server.setClock(fault.byMs).catch(() => {}));
        break;
      case 'restart':
        this.#downCount += 1;
        await this.#enqueue(() => this.server.stop(fault.isCrash ? 'SIGQUIT' : 'SIGINT'));
        await pause(forMs);
        this.#downCount -= 1;
        await this.#enqueue(() => (this.#downCount > 0 ? Promise.resolve() : this.server.start()));
        break;
      case 'silence':
        for (const name of fault.nodes) this.#members.get(name)?.proxy.block();
        await pause(forMs);
        for (const name of fault.nodes) this.#members.get(name)?.proxy.unblock();
        break;
      case 'crowd':
        await this.server.exhaustConnections(forMs);
        break;
      case 'mishaps':
        for (const { proxy } of this.#members.values()) proxy.faultRate = fault.rate;
        await pause(forMs);
        for (const { proxy } of this.#members.values()) proxy.faultRate = 0;
        break;
    }
    tell(`fault ended: ${fault.kind}`);
  }

  /** Resets every node's clock to the correct time. */
  resetClocks(): void {
    for (const member of this.#members.values()) this.#moveClock(member, -member.aheadMs);
  }

  async end(): Promise<void> {
    for (const { process, proxy } of this.#members.values()) {
      await process?.kill();
      proxy.close();
    }
    await this.#serverQueue.catch(() => {});
    await this.server.remove();
  }

  #moveClock(member: Member, byMs: number): void {
    member.aheadMs += byMs;
    if (byMs !== 0) member.process?.ask({ what: 'clock', byMs }).catch(() => {});
  }

  #enqueue(body: () => Promise<void>): Promise<void> {
    const served = this.#serverQueue.then(body);
    this.#serverQueue = served.catch(() => {});
    return served;
  }

  #startNode(member: Member): NodeProcess {
    const { invariants, subscriptions, hasTransfers, hasTicketEvents, fastShare, random } = this.#options;
    const { name, proxy, aheadMs } = member;
    const onReport = (report: Report): void => this.#handleReport(name, report);
    const after = invariants.lastPosition(name);
    // A restarted node may run a newer or an older version of the application.
    const program = random.pick([1, 2] as const);
    member.process = new NodeProcess(
      {
        nodeName: name,
        connectionString: proxy.connectionString,
        aheadMs,
        after,
        program,
        hasTicketEvents,
        fastFailover: fastShare > 0 && random.chance(fastShare),
        subscriptions,
        transfers: hasTransfers ? { hostsAllTypes: name !== 'node-3' } : undefined,
      },
      onReport,
    );
    return member.process;
  }

  #handleReport(name: string, report: Report): void {
    const { invariants, tell, observe } = this.#options;
    if (report.kind === 'said' && report.text.includes('fastFailover has ended')) {
      this.#fastFailoverCount += 1;
      if (this.#options.hasPooler)
        this.#options.invariants.broken('a lease was ended early behind PgBouncer');
    }
    if (report.kind === 'holding') invariants.held(report.holding);
    else if (report.kind === 'event') invariants.read(name, report.event);
    else if (report.kind === 'broken') invariants.broken(report.why);
    else if (report.kind === 'observed') observe(report.observation);
    else if (report.kind === 'statement failed') this.#failedStatementCount += 1;
    else if (report.kind === 'said') tell(report.text);
    else tell(`${name} has started`);
  }
}

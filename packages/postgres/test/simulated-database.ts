// An in-memory simulation of the consensus tables. Each statement is atomic, has network latency in both
// directions, and sometimes loses its response. The database has its own clock.

import { ActorError, type Runtime } from '@actor/core';
import { type ConsensusFactory } from '@actor/core/plugin';
import type { RandomStream, SimulatedRuntime, Simulation } from '@actor/core/testkit';

import { databaseError, standbyError } from '../src/connection/database-error.ts';
import type { ClusterStore } from '../src/log/cluster-tables.ts';
import { PostgresConsensus, type PostgresGuarantees } from '../src/log/consensus.ts';
import { decodeEntries } from '../src/log/entries.ts';
import type { LogHead } from '../src/log/head.ts';
import { leaseTableMark } from '../src/log/leader-table.ts';
import { StatementQueue } from '../src/log/statement-queue.ts';
import type { Client, Content, LogRow, SimulatedMember } from './simulated-content.ts';
import { simulatedLeases } from './simulated-leases.ts';
import { SimulatedSessions } from './simulated-sessions.ts';

export interface DatabaseFaults {
  readonly restarts?: boolean;
  /** Whether a standby that lacks the latest writes takes over. */
  readonly losses?: boolean;
  /** The nodes that lose their connection to the database at random times. */
  readonly disconnects?: readonly string[];
  /** Injects a bug that the simulation must find: the logs resume immediately after data loss. */
  readonly skipsPause?: boolean;
}

const leap = 1_000_000;
const batchesMax = 16;
const giveUpMs = 3_000;
/** The time after which no more responses are lost, so that the cluster must recover. */
const calmMs = 13_000;

/** Creates the error with which a write fails on a read-only database. */
export const readOnlyError = (): ActorError => databaseError(standbyError(), 'writing', 'unknown');

export class SimulatedDatabase {
  #simulation: Simulation | undefined;
  #random: RandomStream | undefined;
  #content: Content = {
    logs: new Map(),
    chunks: new Map(),
    members: new Map(),
    leases: new Map(),
    changes: 0,
  };
  #server = 1;
  /** True if a failover has lost some of the cluster's writes. */
  hasLost = false;
  #isDown = false;
  #skipsPause = false;
  #aheadMs = 0;
  /** The nodes that can't reach the database. */
  readonly disconnected = new Set<string>();
  /** The nodes whose writes the database rejects, even those that would change no row. Their reads succeed, except those of a log. */
  readonly readOnlyNodes = new Set<string>();
  /** Decides for each process whether it may use the table of leases. */
  hasLeaseTable = (_nodeId: string): boolean => true;
  /** Decides for each process whether it has the option `fastFailover`. */
  hasFastFailover = (_nodeId: string): boolean => false;
  /** Decides for each process whether it connects through a pooler. */
  isPooled = (_nodeId: string): boolean => false;
  readonly sessions = new SimulatedSessions();
  /** The nodes whose leases were ended early, in order. */
  readonly endedEarly: string[] = [];
  /** The errors with which the next removals of a member fail. */
  readonly leaveErrors: ActorError[] = [];
  /** The share of statements that take effect only after their sender has given up. */
  lateRate = 0;
  /** The minimum round-trip time of a statement. */
  statementMs = 0;
  /** Returns the extra time that a node's next request and its response travel. `Infinity` loses it. */
  tripOf = (_nodeId: string): { requestMs: number; responseMs: number } => ({ requestMs: 0, responseMs: 0 });
  /** The size above which a response is never delivered. */
  answerMaxBytes = Infinity;
  /** For each process, a function that returns the extra time that an append needs to reach the database. */
  readonly appendDelays = new Map<Runtime, (entries: Buffer) => number>();

  /** The number of statements that each node has sent, and of the rows that it has received. */
  readonly usage = new Map<string, { statements: number; rows: number }>();

  /** The consensus factory for every node of the run. */
  readonly consensus: ConsensusFactory<PostgresGuarantees> = (context) =>
    new PostgresConsensus(context, this.#storeOf(context), {
      fastFailover: this.hasFastFailover(context.nodeId),
    });

  begin(simulation: Simulation, faults: DatabaseFaults = {}): void {
    this.#simulation = simulation;
    this.#skipsPause = faults.skipsPause === true;
    const random = simulation.random('database');
    this.#random = random;
    if (faults.restarts === true)
      for (let atMs = random.below(5_000); atMs < calmMs - 4_000; atMs += 1_000 + random.below(6_000))
        simulation.after(atMs, () => this.stop(random.below(3_000)));
    for (const nodeId of faults.disconnects ?? []) {
      const atMs = 3_000 + random.below(calmMs - 3_000);
      simulation.after(atMs, () => {
        this.disconnected.add(nodeId);
        this.sessions.terminate(nodeId);
      });
      simulation.after(atMs + random.below(6_000), () => this.disconnected.delete(nodeId));
    }
    if (faults.losses === true)
      simulation.after(2_000 + random.below(8_000), () => this.#failOver(random.below(4_000)));
  }

  /** The hosts that have a row in the table of leases. */
  get leasedHosts(): readonly number[] {
    return [...this.#content.leases.keys()];
  }

  stop(forMs: number): void {
    this.#isDown = true;
    this.sessions.restart();
    this.#world.after(forMs, () => (this.#isDown = false));
  }

  /** Takes a backup, and returns a function that silently restores it. */
  remember(): () => void {
    const content = this.#content;
    return () => (this.#content = content);
  }

  /** Takes a dump, and returns a function that restores it into a new database at the same address. */
  dump(): () => void {
    const content = this.#content;
    return () => {
      this.#content = { ...content, isRestored: true };
      this.replace();
    };
  }

  /** Simulates a failover that loses no data but changes the server's identity. */
  replace(): void {
    this.sessions.restart();
    this.#server += 1;
  }

  /** Pauses one log at an index of its own, which the SQL function `restored()` can do. */
  pauseAlone(log: string): void {
    this.#change(log, ({ lastIndex }) => ({
      floor: lastIndex + leap,
      lastIndex: lastIndex + leap,
      isPaused: true,
    }));
  }

  /** Moves the database's clock forward, or backward if `byMs` is negative. */
  setClock(byMs: number): void {
    this.#aheadMs += byMs;
  }

  /** Simulates a failover to a standby that lags by `lagMs`. */
  #failOver(lagMs: number): void {
    const content = this.#content;
    this.#world.after(lagMs, () => {
      this.hasLost = content.logs.size > 0;
      this.#content = content;
      this.replace();
    });
  }

  get #world(): Simulation {
    if (this.#simulation === undefined) throw new Error('the simulation has not started');
    return this.#simulation;
  }

  /** Runs a statement. It reaches the database even if the sending process dies first. */
  #run<T>({ runtime, nodeId }: Client, body: () => T, delayMs = 0): Promise<T> {
    const process = runtime as SimulatedRuntime;
    const random = this.#random;
    if (random === undefined) throw new Error('the simulation has not started');
    const usage = this.usage.get(nodeId) ?? { statements: 0, rows: 0 };
    this.usage.set(nodeId, usage);
    usage.statements += 1;
    return new Promise((resolve, reject) => {
      const isLost = random.chance(0.002) && this.#world.nowMs < calmMs;
      const unavailable = (): void =>
        reject(
          new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database did not respond.', {
            outcome: 'unknown',
          }),
        );
      if (this.#isDown || this.disconnected.has(nodeId)) {
        process.input(random.chance(0.5) ? 1 : giveUpMs, unavailable);
        return;
      }
      this.sessions.open(nodeId, process);
      if (this.lateRate > 0 && random.chance(this.lateRate)) {
        process.input(random.chance(0.5) ? 1 : giveUpMs, unavailable);
        this.#world.after(random.below(10_000), body);
        return;
      }
      const { requestMs, responseMs } = this.tripOf(nodeId);
      if (requestMs + responseMs >= giveUpMs) {
        process.input(giveUpMs, unavailable);
        if (requestMs < Infinity) this.#world.after(requestMs, body);
        return;
      }
      this.#world.after(requestMs + delayMs + this.statementMs + random.exponential(0.3), () => {
        const result = body();
        usage.rows += Array.isArray(result) ? result.length : 1;
        if (isLost) process.input(random.chance(0.5) ? 1 : giveUpMs, unavailable);
        else process.input(responseMs + random.exponential(0.3), () => resolve(result));
      });
    });
  }

  #change(log: string, change: (row: LogRow) => Partial<LogRow>): void {
    const row = this.#content.logs.get(log);
    if (row === undefined) return;
    const logs = new Map(this.#content.logs).set(log, { ...row, ...change(row) });
    this.#content = { ...this.#content, logs };
  }

  #storeOf(client: Client): ClusterStore {
    const queue = new StatementQueue();
    const write = <T>(body: () => T, delayMs?: number): Promise<T> =>
      this.readOnlyNodes.has(client.nodeId)
        ? this.#run(client, () => {}).then(() => Promise.reject(readOnlyError()))
        : this.#run(client, body, delayMs);
    const read = <T>(body: () => T): Promise<T> => queue.run(() => this.#run(client, body), false);
    const run = <T>(body: () => T, delayMs?: number): Promise<T> =>
      queue.run(() => write(body, delayMs), false);
    const runFirst = <T>(body: () => T): Promise<T> => queue.run(() => write(body), true);
    const nowMs = (): number => this.#world.nowMs + this.#aheadMs;
    const rowOf = (log: string): LogRow | undefined => this.#content.logs.get(log);
    const isWritable = (row: LogRow | undefined): row is LogRow =>
      row !== undefined && row.server === this.#server && !row.isPaused;
    const setMembers = (change: (members: Map<string, SimulatedMember>) => void): void => {
      const members = new Map(this.#content.members);
      change(members);
      this.#content = { ...this.#content, members, changes: this.#content.changes + 1 };
    };
    /** Returns the key and snapshot id of each chunk of a log. */
    const chunksOf = (log: string): readonly (readonly string[])[] =>
      [...this.#content.chunks.keys()]
        .filter((key) => key.startsWith(`${log} `))
        .map((key) => [key, ...key.slice(log.length + 1).split(' ')]);
    return {
      close: async () => {},
      restorePause: {
        isHeld: () => read(() => this.#content.isRestored === true),
        end: () => run(() => void (this.#content = { ...this.#content, isRestored: false })),
      },
      logs: {
        read: async (log, after, maxBytes) => {
          // The real statement fails on a read-only connection, as a write does.
          const view = await run(() => {
            const row = rowOf(log);
            if (row === undefined) return undefined;
            const head: LogHead = {
              ...row,
              leaderLeftMs: row.leaderUntilMs - nowMs(),
              leaderUntil: String(row.leaderUntilMs),
              isSameServer: row.server === this.#server,
              members: this.#content.changes,
            };
            let bytes = 0;
            const batches = row.batches.filter(({ lastIndex, entries }) => {
              if (lastIndex <= after || bytes >= maxBytes) return false;
              bytes += entries.reduce((sum, { length }) => sum + length, 0);
              return true;
            });
            return { head, batches: batches.slice(0, batchesMax), bytes };
          });
          if (view !== undefined && view.bytes > this.answerMaxBytes)
            throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database did not respond.', {
              outcome: 'unknown',
            });
          return view;
        },
        create: (log, clusterId, snapshot) =>
          run(() => {
            if (rowOf(log) !== undefined) return;
            const own = rowOf('');
            const { floor = 0, term = 0, isPaused = false } = own ?? {};
            const row: LogRow = {
              clusterId: own?.clusterId ?? clusterId,
              floor,
              term,
              isPaused,
              server: this.#server,

              lastIndex: floor,
              lastBatch: '',
              leader: undefined,
              leaderKey: undefined,
              leaderUntilMs: 0,
              batches: [],
              snapshot: { id: snapshot, lastIndex: floor, lastBatch: '', bytes: 0 },
            };
            this.#content = { ...this.#content, logs: new Map(this.#content.logs).set(log, row) };
          }),
        append: (log, { id, count, entries, knownIndex, knownTerm, appliedIndex }) =>
          run(() => {
            const row = rowOf(log);
            if (!isWritable(row) || row.lastIndex < knownIndex) return undefined;
            if (row.snapshot.lastIndex > appliedIndex) return undefined;
            if (row.batches.some((batch) => batch.id === id)) return 'taken';
            const [lastIndex, term] = [row.lastIndex + count, Math.max(row.term, knownTerm)];
            const placed = { lastIndex, term, floor: row.floor, after: row.lastBatch };
            const batch = { ...placed, id, entries: decodeEntries(entries) };
            const batches = [...row.batches, batch];
            this.#change(log, () => ({ lastIndex, term, lastBatch: id, batches }));
            return placed;
          }, this.appendDelays.get(client.runtime)?.(entries)),
        confirm: (log, id, lastIndex) =>
          read(
            () => rowOf(log)?.batches.some((one) => one.id === id && one.lastIndex === lastIndex) === true,
          ),
        resume: (floor) =>
          run(() => {
            for (const [log, row] of this.#content.logs)
              if (row.floor === floor) this.#change(log, () => ({ isPaused: false }));
          }),
        skipLostIndexes: (floor, knownIndex) =>
          run(() => {
            const all = [...this.#content.logs];
            const next = Math.max(knownIndex, ...all.map(([, { lastIndex }]) => lastIndex)) + leap;
            const due = all.filter(([, row]) => row.floor === floor);
            for (const [log] of due)
              this.#change(log, ({ term }) => ({
                floor: next,
                lastIndex: next,
                term: term + leap,
                server: this.#server,
                isPaused: !this.#skipsPause,
                leader: undefined,
                leaderKey: undefined,
                leaderUntilMs: 0,
              }));
            return due.length > 0;
          }),
        saveChunk: (log, snapshot, chunk, data) =>
          run(() => {
            const chunks = new Map(this.#content.chunks).set(
              `${log} ${snapshot} ${chunk}`,
              Uint8Array.from(data),
            );
            this.#content = { ...this.#content, chunks };
          }),
        loadChunk: (log, snapshot, chunk) =>
          read(() => this.#content.chunks.get(`${log} ${snapshot} ${chunk}`)),
        snapshots: (log) => read(() => [...new Set(chunksOf(log).map(([, id = '']) => id))]),
        useSnapshot: (log, snapshot, before, floor) =>
          run(() => {
            const row = rowOf(log);
            const isDue = row?.snapshot.id === before.id && row.floor === floor;
            if (isDue) this.#change(log, () => ({ snapshot }));
            return isDue;
          }),
        truncate: (log, snapshots, lastIndex) =>
          run(() => {
            this.#change(log, ({ batches }) => ({
              batches: batches.filter((batch) => batch.lastIndex > lastIndex),
            }));
            const chunks = new Map(this.#content.chunks);
            for (const [key = '', id = ''] of chunksOf(log))
              if (snapshots.includes(id) && id !== rowOf(log)?.snapshot.id) chunks.delete(key);
            this.#content = { ...this.#content, chunks };
          }),
      },
      leaders: {
        campaign: ({ nodeId, key, leadsForMs }, lapsed) =>
          run(() => {
            const row = rowOf('');
            if (!isWritable(row)) return undefined;
            const { leaderUntilMs: untilMs, leaderKey } = row;
            if (untilMs > nowMs() && leaderKey !== key && String(untilMs) !== lapsed) return undefined;
            const term = row.term + 1;
            const leaderUntilMs = nowMs() + leadsForMs;
            this.#change('', () => ({ term, leader: nodeId, leaderKey: key, leaderUntilMs }));
            return term;
          }),
        renew: ({ key, leadsForMs }, term) =>
          run(() => {
            const row = rowOf('');
            const isMine = row?.leaderKey === key && row.term === term;
            if (isMine) this.#change('', () => ({ leaderUntilMs: nowMs() + leadsForMs }));
            return isMine;
          }),
        resign: ({ key }, term) =>
          run(() => {
            const row = rowOf('');
            const leaderKey = key.startsWith(leaseTableMark) ? leaseTableMark : undefined;
            if (row?.leaderKey === key && row.term === term)
              this.#change('', () => ({ leader: undefined, leaderKey, leaderUntilMs: 0 }));
          }),
      },
      ...simulatedLeases(this, client, {
        ...{ read, run, runFirst, nowMs, isWritable, setMembers },
        content: () => this.#content,
        changeHead: (change) => this.#change('', () => change),
        storeLeases: (leases) => (this.#content = { ...this.#content, leases }),
      }),
      members: {
        list: () =>
          read(() =>
            [...this.#content.members.values()]
              .map((member) => ({
                ...member,
                seenAt: String(member.seenMs),
                silentMs: nowMs() - member.seenMs,
              }))
              .sort((a, b) => (a.nodeId < b.nodeId ? -1 : 1)),
          ),
        heartbeat: (nodeId, { host, port }, hears) =>
          run(() => {
            const known = this.#content.members.get(nodeId);
            if (known?.address.host !== host || known.address.port !== port) return false;
            const members = new Map(this.#content.members).set(nodeId, { ...known, hears, seenMs: nowMs() });
            this.#content = { ...this.#content, members };
            return true;
          }),
        register: (nodeId, address) =>
          run(() =>
            setMembers((members) => {
              const isBarred = members.get(nodeId)?.isBarred === true;
              members.set(nodeId, { nodeId, address, isBarred, hears: 0, seenMs: nowMs() });
            }),
          ),
        leave: (nodeId) =>
          this.leaveErrors.length > 0
            ? Promise.reject(this.leaveErrors.shift())
            : run(() => setMembers((members) => void members.delete(nodeId))),
        bar: (nodeId, isBarred) =>
          run(() =>
            setMembers((members) => {
              const { address = { host: '', port: 0 } } = members.get(nodeId) ?? {};
              if (isBarred) members.set(nodeId, { nodeId, address, isBarred, hears: 0, seenMs: nowMs() });
              else members.delete(nodeId);
            }),
          ),
        removeInactive: (silent) =>
          run(() =>
            setMembers((members) => {
              for (const { nodeId, seenAt } of silent)
                if (String(members.get(nodeId)?.seenMs) === seenAt) members.delete(nodeId);
            }),
          ),
      },
    };
  }
}

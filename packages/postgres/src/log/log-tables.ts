// Access to a cluster's log tables. Each operation is a single statement, so a node that crashes leaves
// nothing locked. Appends lock the head row, so a reader that sees an entry also sees all earlier ones. A
// statement can arrive minutes after its node abandoned it, so each one states its preconditions and does
// nothing if they no longer hold.

import type { Buffer } from 'node:buffer';

import { isActorError } from '@actor/core';

import type { Row } from '../connection/pool.ts';
import { type Batch, type SnapshotInfo, type LogPage, parseLogPage } from './head.ts';
import { logStatements, snapshotStatements } from './log-statements.ts';

/** Runs one statement, passing the cluster name as its first parameter. */
export type ClusterQuery = (
  operation: string,
  text: string,
  ...values: readonly unknown[]
) => Promise<readonly Row[]>;

export interface NewBatch {
  readonly id: string;
  readonly count: number;
  readonly entries: Buffer;
  /**
   * The highest log index that the proposing node has seen. If the log in the database ends before this
   * index, the database has lost entries, and the append is refused.
   */
  readonly knownIndex: number;
  readonly knownTerm: number;
  /**
   * The last log index that the proposing node has applied. The append is refused if a snapshot covers
   * entries beyond this index. An earlier attempt may have appended the same batch among those entries.
   * Compaction may have deleted that row since, so the database could not detect the duplicate.
   */
  readonly appliedIndex: number;
}

/** The position at which a batch was appended. */
export type AppendPosition = Omit<Batch, 'id' | 'entries'>;

/**
 * The minimum time for which a batch stays in the log table, even if a snapshot covers it. A node that has
 * lost the response to an append can confirm the batch only while its row is in the table.
 */
const batchRetentionMs = 120_000;

export class LogTables {
  readonly #query: ClusterQuery;
  readonly #sql: ReturnType<typeof logStatements> & ReturnType<typeof snapshotStatements>;

  constructor(query: ClusterQuery, schema: string) {
    this.#query = query;
    this.#sql = { ...logStatements(schema), ...snapshotStatements(schema) };
  }

  /**
   * Reads a log's head and the batches after an index. It returns at least one available batch and stops
   * after about `maxBytes`. Returns undefined if the log doesn't exist.
   */
  async read(log: string, after: number, maxBytes: number): Promise<LogPage | undefined> {
    return parseLogPage(await this.#query('reading the log', this.#sql.read, log, after, maxBytes));
  }

  /** Creates a log whose initial state is the given snapshot, unless the log already exists. */
  async create(log: string, clusterId: string, snapshot: string): Promise<void> {
    await this.#query('creating a log', this.#sql.create, log, clusterId, snapshot);
  }

  /**
   * Appends a batch. Returns `taken` if the batch is already in the log. Returns undefined if the log is
   * paused or differs from what the proposer knows; the next read shows why.
   */
  async append(log: string, batch: NewBatch): Promise<AppendPosition | 'taken' | undefined> {
    const { id, count, entries, knownIndex, knownTerm, appliedIndex } = batch;
    const values = [id, count, entries, knownIndex, knownTerm, appliedIndex];
    try {
      const [row] = await this.#query('writing to the log', this.#sql.append, log, ...values);
      if (row === undefined) return undefined;
      const [lastIndex, term, floor] = [row['last_index'], row['term'], row['floor']].map(Number);
      return { lastIndex: lastIndex ?? 0, term: term ?? 0, floor: floor ?? 0, after: String(row['after']) };
    } catch (error) {
      if (isActorError(error) && error.details['sqlState'] === '23505') return 'taken';
      throw error;
    }
  }

  /**
   * Waits until a batch that was found in the log is as durable as a successful append. Returns false if the log
   * doesn't contain the batch at that index.
   */
  async confirm(log: string, id: string, lastIndex: number): Promise<boolean> {
    return (
      (await this.#query('confirming a write to the log', this.#sql.confirm, log, id, lastIndex)).length > 0
    );
  }

  /**
   * Handles lost log entries: advances all of the cluster's logs to an index above any lost one, and pauses
   * writes. If several nodes call this for the same loss, only the first call takes effect and returns true.
   */
  async skipLostIndexes(floor: number, knownIndex: number, pauseMs: number): Promise<boolean> {
    const rows = await this.#query(
      'recovering from data loss',
      this.#sql.skipLostIndexes,
      floor,
      knownIndex,
      pauseMs,
    );
    return rows.length > 0;
  }

  /**
   * Ends the pause in writes that follows data loss.
   * @param floor - The index to which `skipLostIndexes` advanced the logs. It identifies the pause, so that a
   * delayed call can't end a later one.
   */
  async resume(floor: number): Promise<void> {
    await this.#query('resuming the logs after data loss', this.#sql.resume, floor);
  }

  async saveChunk(log: string, snapshot: string, chunk: number, data: Uint8Array): Promise<void> {
    await this.#query('writing a snapshot', this.#sql.saveChunk, log, snapshot, chunk, data);
  }

  async loadChunk(log: string, snapshot: string, chunk: number): Promise<Uint8Array | undefined> {
    const [row] = await this.#query('reading a snapshot', this.#sql.loadChunk, log, snapshot, chunk);
    return row && new Uint8Array(row['data'] as Uint8Array);
  }

  /** Returns the ids of all of the log's snapshots, including incomplete ones. */
  async snapshots(log: string): Promise<readonly string[]> {
    return (await this.#query('listing snapshots', this.#sql.snapshots, log)).map(({ id }) => String(id));
  }

  /**
   * Installs a snapshot as the start of the log. Returns false if another snapshot was installed meanwhile or
   * this one is incomplete.
   */
  async useSnapshot(log: string, mark: SnapshotInfo, before: SnapshotInfo, floor: number): Promise<boolean> {
    const { id, lastIndex, lastBatch, bytes } = mark;
    const values = [id, lastIndex, lastBatch, bytes, before.id, floor];
    const rows = await this.#query('installing a snapshot', this.#sql.useSnapshot, log, ...values);
    return rows.length > 0;
  }

  /**
   * Deletes old snapshots and the entries up to `lastIndex`. Entries since the previous snapshot remain for
   * nodes that lag slightly.
   */
  async truncate(log: string, snapshots: readonly string[], lastIndex: number): Promise<void> {
    await this.#query('truncating the log', this.#sql.truncate, log, lastIndex, batchRetentionMs);
    await this.#query('dropping snapshots', this.#sql.dropSnapshots, log, snapshots);
  }
}

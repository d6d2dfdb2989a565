// Downloads snapshots from other nodes, at most one per group. The leader announces a snapshot, and this node
// pulls its data. A snapshot is committed state and stays valid under a new leader, so a download is
// abandoned only if its source disconnects or goes silent.
import { type ActorError, type Logger, type NodeId, type Runtime } from '@actor/core';
import type { SnapshotMark } from '../core/entry.ts';
import type { InstallSnapshot } from '../core/message.ts';
import type { SnapshotTransfer } from '../snapshot/transfer.ts';
import type { RaftRpc } from './rpc.ts';
import type { Disk } from './disk.ts';
import type { Group } from './group.ts';
import { decodeConfiguration } from './log-codec.ts';

export interface SnapshotInstallerOptions {
  readonly rpc: RaftRpc;
  readonly transfer: SnapshotTransfer;
  readonly disk: Disk;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called when the download is complete and the message can be passed to the core. */
  readonly onDownloaded: (group: Group, message: InstallSnapshot) => void;
}

interface SnapshotDownload {
  readonly from: NodeId;
  readonly mark: SnapshotMark;
  /**
   * The latest InstallSnapshot message for this group. If the leader changes during the download, the
   * finished snapshot is acknowledged to the new leader.
   */
  message: InstallSnapshot;
  /** The time of the last response from the node that serves the snapshot. */
  lastResponseMs: number;
  receivedBytes: number;
  ended: Promise<void>;
}

/**
 * How long the node that serves a snapshot may be unresponsive before the download is abandoned in favor of a
 * new leader's snapshot.
 */
const sourceTimeoutMs = 10_000;

export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions;
  readonly #downloadsByGroup = new Map<number, SnapshotDownload>();
  /** Aborted when the node stops. */
  readonly #abortController = new AbortController();

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
  }

  /**
   * Starts downloading the snapshot that a leader announced, unless a healthy download is already running.
   */
  install(group: Group, message: InstallSnapshot, from: NodeId): void {
    const current = this.#downloadsByGroup.get(group.number);
    // Ignore a deposed leader, whose snapshot may be older than the new leader's.
    if (current !== undefined && message.term < current.message.term) return;
    if (current !== undefined && this.#shouldContinueDownload(current, from)) {
      current.message = message;
      return;
    }
    const lastResponseMs = this.#options.runtime.monotonicMs();
    const install: SnapshotDownload = {
      from,
      mark: message.snapshot,
      message,
      lastResponseMs,
      receivedBytes: 0,
      ended: Promise.resolve(),
    };
    this.#downloadsByGroup.set(group.number, install);
    install.ended = this.#download(group, install);
  }

  /** Returns how much of a group's snapshot has arrived, or undefined if none is being downloaded. */
  receivedBytesOf(group: number): number | undefined {
    return this.#downloadsByGroup.get(group)?.receivedBytes;
  }

  /** Cancels all downloads, and resolves once they no longer use the disk. */
  async stop(reason: ActorError): Promise<void> {
    this.#abortController.abort(reason);
    await Promise.all(Array.from(this.#downloadsByGroup.values(), ({ ended }) => ended));
  }

  #shouldContinueDownload({ from, lastResponseMs }: SnapshotDownload, leader: NodeId): boolean {
    const { rpc, runtime } = this.#options;
    return (
      from === leader || (rpc.isLinked(from) && runtime.monotonicMs() - lastResponseMs < sourceTimeoutMs)
    );
  }

  async #download(group: Group, install: SnapshotDownload): Promise<void> {
    const { rpc, transfer, disk, runtime, logger, onDownloaded } = this.#options;
    const { from, mark } = install;
    const key = { group: group.number, index: mark.index, term: mark.term };
    const { signal } = this.#abortController;
    const isCurrent = (): boolean => this.#downloadsByGroup.get(group.number) === install;
    try {
      const { index, term, configuration } = await transfer.download(
        key,
        async (request, options) => {
          const response = await rpc.call(from, 'snapshot', request, options);
          install.lastResponseMs = runtime.monotonicMs();
          install.receivedBytes += response.length;
          return response;
        },
        { signal },
      );
      disk.recordSnapshotResult();
      const snapshot =
        configuration === undefined
          ? mark
          : { index, term, configuration: decodeConfiguration(configuration) };
      // This node's member id may have changed during the download.
      if (isCurrent()) onDownloaded(group, { ...install.message, to: group.core.id, snapshot });
    } catch (error) {
      // No retry is needed here, because the leader announces this snapshot or a newer one again.
      disk.recordSnapshotResult(error);
      if (isCurrent() && !signal.aborted)
        logger.warn({ err: error, ...key }, 'failed to download a Raft snapshot');
    }
    if (isCurrent()) this.#downloadsByGroup.delete(group.number);
  }
}

// Produces the backups of one running node, one at a time. A backup keeps the captured state in memory until
// it has been read, so concurrent backups could exhaust the node's memory.

import { ActorError, type BackupOptions } from '@actor/core';
import { type ConsensusContext, optionRules as rules, OptionTable } from '@actor/core/plugin';
import { formatMemberAddress } from '../members/member-address.ts';
import { withEventLoopYields } from '../snapshot/event-loop-yields.ts';
import { encodeBackup } from './backup-format.ts';
import { type CapturedGroup, captureGroups, type CaptureOptions } from './capture.ts';

const backupOptions = new OptionTable<BackupOptions, 'signal'>({
  timeoutMs: { rule: rules.duration(1), default: 10_000 },
  signal: { rule: rules.signal },
});

export interface BackupSourceOptions {
  readonly context: ConsensusContext;
  /** Resolves with the node's groups once the cluster is bootstrapped. */
  readonly waitForGroups: (options: BackupOptions) => Promise<CaptureOptions['groups']>;
  readonly electionTimeoutMs: () => number;
  readonly bootstrapTime: () => number;
}

export class BackupSource {
  readonly #options: BackupSourceOptions;
  #isBusy = false;

  constructor(options: BackupSourceOptions) {
    this.#options = options;
  }

  /** See {@link RaftConsensus.backup}. */
  async *stream(options: BackupOptions | undefined): AsyncGenerator<Uint8Array> {
    const { timeoutMs, signal } = backupOptions.read(options);
    const { context, waitForGroups, electionTimeoutMs, bootstrapTime } = this.#options;
    const { clusterName, nodeId, runtime, addresses } = context;
    if (this.#isBusy)
      throw new ActorError('ACTOR_PROPOSAL_DROPPED', 'This node is already making a backup. Retry later.');
    this.#isBusy = true;
    let captured: readonly CapturedGroup[] = [];
    try {
      const groups = await waitForGroups({ timeoutMs, signal });
      const holdMs = electionTimeoutMs();
      captured = await captureGroups({ groups, runtime, holdMs, timeoutMs, signal });
      const header = {
        clusterName,
        nodeId,
        place: formatMemberAddress({ nodeId, address: addresses.own() }),
        createdMs: Math.floor(runtime.wallMs()),
        bootstrapTime: bootstrapTime(),
        groups: captured.map(({ snapshot: _, ...group }) => group),
      };
      const snapshots = captured.map(({ snapshot }) => withEventLoopYields(snapshot.chunks, runtime));
      for await (const chunk of encodeBackup(header, snapshots)) {
        signal?.throwIfAborted();
        yield chunk;
      }
    } finally {
      this.#isBusy = false;
      for (const { snapshot } of captured) snapshot.release();
    }
  }
}

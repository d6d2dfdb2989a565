// Speeds up recovery after this node restarts. A killed process stays in the shard table until its lease has
// certainly expired, and its shards are unavailable until then.
//
// The new process removes the old one immediately if it can prove that the old one is dead: both ran on the
// same machine and network since the same boot, and the old port is no longer in use. A lower incarnation
// number is no proof, because the clock may have been set back.

import { hasMetadata } from './placement.ts';
import type { ShardTable } from './shard-table.ts';
import type { Host, ProcessEndpoint } from './host.ts';

export interface RestartRecoveryOptions {
  readonly table: Pick<ShardTable, 'hosts' | 'types' | 'shards'>;
  readonly host: Pick<Host, 'nodeId' | 'incarnation' | 'origin' | 'metadata' | 'seat'>;
  /** Returns the entity types that the application hosts on this node. */
  readonly types: () => readonly string[];
  /** Resolves to true if no process listens on that port of this machine. */
  readonly isFree: (seat: ProcessEndpoint) => Promise<boolean>;
  /** Removes a dead process from the shard table. */
  readonly removeHost: (host: number) => Promise<unknown>;
}

export class RestartRecovery {
  readonly #options: RestartRecoveryOptions;
  /** The ids of the hosts that are being probed, or whose process may still be alive. */
  readonly #probedHostIds = new Set<number>();
  #isRecovering = false;

  constructor(options: RestartRecoveryOptions) {
    this.#options = options;
  }

  /** Probes other incarnations of this node in the shard table. Call it whenever the table changes. */
  probeOtherIncarnations(): void {
    for (const host of this.#otherIncarnations()) {
      this.#isRecovering = true;
      if (this.#probedHostIds.has(host.id)) continue;
      this.#probedHostIds.add(host.id);
      void this.#removeIfDead(host);
    }
  }

  /** A human-readable reason why this node's entities are still unavailable after a restart, or undefined. */
  get waitReason(): string | undefined {
    if (!this.#isRecovering) return undefined;
    if (this.#otherIncarnations().length > 0)
      return 'The previous process of this node may still own its entities. They are unavailable until its lease expires.';
    const { table, host, types } = this.#options;
    for (const name of types())
      if (
        hasMetadata(host.metadata, table.types.get(name)?.where ?? {}) &&
        table.shards(name).some(({ owner }) => owner === undefined)
      )
        return `Entities of "${name}" have no owner yet after the restart of this node.`;
    this.#isRecovering = false;
    return undefined;
  }

  #otherIncarnations(): readonly Host[] {
    const { table, host } = this.#options;
    return [...table.hosts.values()].filter(
      ({ nodeId, incarnation }) => nodeId === host.nodeId && incarnation !== host.incarnation,
    );
  }

  async #removeIfDead(other: Host): Promise<void> {
    try {
      if (await this.#isDead(other)) await this.#options.removeHost(other.id);
    } catch {
      // There may be no leader yet. A new leader's first commit changes the table, which triggers a retry.
      this.#probedHostIds.delete(other.id);
    }
  }

  async #isDead({ seat, origin }: Host): Promise<boolean> {
    const { host, isFree } = this.#options;
    const own = host.seat;
    // An earlier incarnation of this same process doesn't count as dead, because its handlers may still be
    // running.
    if (seat === undefined || own === undefined || seat.process === own.process) return false;
    // A machine that was cloned while running has the same machine id as the original, but a different
    // address.
    if (seat.machine !== own.machine || hostOf(origin) !== hostOf(host.origin)) return false;
    return (seat.host === own.host && seat.port === own.port) || isFree(seat);
  }
}

const hostOf = (origin: string): string => origin.slice(0, origin.lastIndexOf(':'));

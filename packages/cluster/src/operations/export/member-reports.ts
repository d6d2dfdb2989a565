// Checks the reports of all members to decide whether an export or import has exclusive access to the stores.

import { createHash } from 'node:crypto';
import type { NodeId } from '@actor/core';
import type { MaintenancePeriod } from './maintenance-watch.ts';
import { transferRefused } from './stored-type.ts';

/** Describes a member's maintenance status and entity types. Nodes exchange it, so keep it compatible. */
export interface MemberReport {
  readonly nodeId: NodeId;
  /** Undefined unless the member is in maintenance mode. */
  readonly maintenance?: MaintenancePeriod | undefined;
  readonly types: readonly string[];
}

export class MemberReports {
  /** The reports, starting with that of this node. */
  readonly all: readonly MemberReport[];
  readonly #running: readonly NodeId[];
  /** The owners of shards that are not members. They can run entities if they reach the consensus and the store. */
  readonly #unreachable: readonly NodeId[];

  constructor(all: readonly MemberReport[], shardOwners: ReadonlySet<NodeId>) {
    this.all = all;
    this.#running = all.flatMap(({ nodeId, maintenance }) => (maintenance === undefined ? nodeId : []));
    this.#unreachable = [...shardOwners].filter((owner) => !all.some(({ nodeId }) => nodeId === owner));
  }

  get isInMaintenance(): boolean {
    return this.#running.length + this.#unreachable.length === 0;
  }

  get periods(): readonly MaintenancePeriod[] {
    return this.all.flatMap(({ maintenance }) => maintenance ?? []);
  }

  /** Changes with this node's types, and whenever a cluster in maintenance mode may have run in between. */
  get fingerprint(): string {
    const periods = this.periods.map(({ id, interruptions }) => `${id} ${interruptions}`).sort();
    const content = JSON.stringify([this.all[0]?.types, this.isInMaintenance && periods]);
    return createHash('sha256').update(content).digest('base64url').slice(0, 16);
  }

  /**
   * @param action - the subject of the error message
   * @param alternative - a sentence that says what the operator can do in a running cluster
   */
  requireMaintenance(action: string, alternative: string): void {
    if (this.#running.length > 0)
      throw transferRefused(
        `${action} needs all nodes in maintenance mode, and these are not: ${this.#running.join(', ')}. Restart them with ACTOR_MAINTENANCE=1. ${alternative}`,
      );
    if (this.#unreachable.length > 0)
      throw transferRefused(
        `${action} needs all nodes in maintenance mode, and these own shards but can't be reached: ${this.#unreachable.join(', ')}. Stop them, and try again when their leases have expired.`,
      );
  }
}

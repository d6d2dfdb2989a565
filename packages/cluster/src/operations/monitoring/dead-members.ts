// Remembers the members that were declared dead and have not rejoined, so that an operator who inspects the cluster later can see that they
// are missing.

import { formatAddress, type Member, type MembershipEvent, type NodeId, type Runtime } from '@actor/core';
import type { MissingNode } from './inspection.ts';
import { setNewest } from '../../primitives/bounded-map.ts';

interface DeadMember {
  readonly member: Member;
  readonly sinceMs: number;
}

/**
 * How long a dead member is reported as missing. After that time, an operator has probably noticed the loss,
 * or a node with another name has replaced the member.
 */
const retentionMs = 30 * 60_000;
/** The maximum number of dead members to remember. The oldest entry is evicted first. */
const deadMembersMax = 100;

export class DeadMembers {
  readonly #members = new Map<NodeId, DeadMember>();
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  onEvent(event: MembershipEvent): void {
    if (event.kind === 'member-up') {
      const address = formatAddress(event.member.address);
      for (const { member } of this.#members.values())
        if (member.nodeId === event.member.nodeId || formatAddress(member.address) === address)
          this.#members.delete(member.nodeId);
    }
    if (event.kind !== 'member-dead' || event.reason !== 'unreachable') return;
    const { member } = event;
    setNewest(this.#members, member.nodeId, { member, sinceMs: this.#runtime.monotonicMs() }, deadMembersMax);
  }

  list(): readonly MissingNode[] {
    const nowMs = this.#runtime.monotonicMs();
    return [...this.#members.values()].flatMap(({ member: { nodeId }, sinceMs }) => {
      const elapsedMs = nowMs - sinceMs;
      return elapsedMs > retentionMs
        ? []
        : [{ nodeId, kind: 'lost', why: `lost ${formatDuration(elapsedMs)} ago` }];
    });
  }
}

function formatDuration(ms: number): string {
  const seconds = Math.round(ms / 1_000);
  if (seconds === 1) return '1 second';
  return seconds < 120 ? `${seconds} seconds` : `${Math.round(seconds / 60)} minutes`;
}

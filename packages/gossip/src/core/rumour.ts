// Rumours are the updates that gossip disseminates. A newer rumour about a subject supersedes all older ones.
import type { Metadata, NodeAddress, NodeId } from '@actor/core';
import type { Entry } from './state/entry.ts';
import { eventId, type Heard, type UserEvent } from './state/user-events.ts';

interface MemberVersion {
  readonly nodeId: NodeId;
  readonly incarnation: number;
  readonly version: number;
}

/** The address and metadata that a member advertises. */
export interface About {
  readonly address: NodeAddress;
  readonly metadata: Metadata;
  /** The highest version of the UDP datagram format that the member can decrypt. Only the previous release uses it. */
  readonly datagrams?: number | undefined;
}

/**
 * A member's announcement that it is alive. Updates are ordered by incarnation, and within one incarnation
 * alive(v) < suspect(v) < dead(v) < alive(v + 1). Only the member itself raises v (Das, Gupta and Motivala,
 * "SWIM", section 4.2).
 */
export interface Alive extends MemberVersion, About {
  readonly kind: 'alive';
}

/**
 * A report that a member is suspect, dead or has left. `left` comes from the member itself or an operator,
 * and can't be refuted.
 */
export interface Verdict extends MemberVersion {
  readonly kind: 'suspect' | 'dead' | 'left';
  readonly by: NodeId;
}

export type Rumour = Alive | Verdict | Entry | UserEvent | Heard;

export function subjectOf(rumour: Rumour): string {
  if (rumour.kind === 'entry') return `entry ${rumour.map}\n${rumour.key}\n${rumour.by}`;
  return rumour.kind === 'event' || rumour.kind === 'heard' ? eventId(rumour) : rumour.nodeId;
}

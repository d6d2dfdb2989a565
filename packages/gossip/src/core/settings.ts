// Protocol parameters, and presets for different kinds of network. All times are in milliseconds.

export interface SwimSettings {
  /** The protocol period. Each node probes one member per period. */
  readonly probeIntervalMs: number;
  /** How long to wait for an ack before starting an indirect probe. */
  readonly probeTimeoutMs: number;
  /** The number of members asked to probe indirectly. */
  readonly indirectProbes: number;
  /**
   * The scale of the minimum suspicion timeout, which is this value × log₁₀(member count) protocol periods.
   */
  readonly suspicionMultiplier: number;
  /** The factor by which the suspicion timeout is longer while no other member confirms the suspicion. */
  readonly suspicionMaxMultiplier: number;
  /**
   * The number of confirmations that reduces the suspicion timeout to its minimum. Unless it is 0, a single
   * accuser can't remove a member that still acks.
   */
  readonly suspicionConfirmations: number;
  /**
   * The minimum suspicion timeout for a member whose connection is still open. A crashed process closes its
   * connections, but a stalled one doesn't.
   */
  readonly stallTimeoutMs: number;
  /**
   * The number of refuted suspicions within `flapWindowMs` at which a member is quarantined. It then stays
   * suspect until it has been stable for `flapWindowMs`.
   */
  readonly flapsMax: number;
  /** The time window in which refuted suspicions count towards `flapsMax`. */
  readonly flapWindowMs: number;
  /**
   * The worst local health score. A node that seems to be slow itself multiplies its probe timeouts by up to
   * this value plus one (Lifeguard).
   */
  readonly awarenessMax: number;
  /** The interval between gossip rounds while there are updates to broadcast. */
  readonly gossipIntervalMs: number;
  /** The number of members contacted in each gossip round. */
  readonly gossipFanout: number;
  /** The scale of the retransmit limit: each update is sent this value × log₁₀(member count) times. */
  readonly retransmitMultiplier: number;
  /** The maximum size of a message that is sent as a datagram. */
  readonly packetMaxBytes: number;
  /** The maximum number of live members, and also of member tombstones. */
  readonly membersMax: number;
}

const lan: SwimSettings = {
  probeIntervalMs: 1_000,
  probeTimeoutMs: 500,
  indirectProbes: 3,
  suspicionMultiplier: 4,
  suspicionMaxMultiplier: 6,
  suspicionConfirmations: 2,
  stallTimeoutMs: 5_000,
  flapsMax: 3,
  flapWindowMs: 60_000,
  awarenessMax: 8,
  gossipIntervalMs: 200,
  gossipFanout: 3,
  retransmitMultiplier: 4,
  packetMaxBytes: 1_400,
  membersMax: 20_000,
};

export type Profile = 'local' | 'actor' | 'lan' | 'wan';

export const profiles: Readonly<Record<Profile, SwimSettings>> = {
  /** For nodes on one machine. */
  local: {
    ...lan,
    probeTimeoutMs: 200,
    suspicionMultiplier: 3,
    suspicionConfirmations: 1,
    gossipIntervalMs: 100,
    retransmitMultiplier: 2,
  },
  /** For clusters of up to 100 nodes that need fast failure detection. */
  actor: {
    ...lan,
    probeIntervalMs: 500,
    probeTimeoutMs: 200,
    suspicionMultiplier: 3,
    suspicionConfirmations: 1,
    gossipIntervalMs: 100,
  },
  /** For up to 10,000 nodes in one data centre. */
  lan,
  /** For nodes in several data centres. */
  wan: {
    ...lan,
    probeIntervalMs: 5_000,
    probeTimeoutMs: 3_000,
    suspicionMultiplier: 6,
    suspicionConfirmations: 4,
    gossipIntervalMs: 500,
    gossipFanout: 4,
  },
};

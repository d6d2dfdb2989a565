// The length of the grace period that follows the expiry of a heartbeat lease. A process keeps its entities
// for this long, and its witnesses wait at least as long before they revoke the lease.

/** The length while the witness is connected. With it, a process survives a stall of `stallTimeoutMs`. */
export const graceMs = 3_500;
/**
 * The most that remains once the connection has closed. It is one heartbeat interval less than the shortest
 * lease, so it doesn't delay the failover from a killed process.
 */
export const graceAfterDisconnectMs = 2_000;

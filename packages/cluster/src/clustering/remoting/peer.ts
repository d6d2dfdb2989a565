// The reasons why this node stops exchanging messages with a peer.

/** The reason why a peer's incarnation has ended. */
export type PeerEnd = 'left' | 'dead' | 'replaced' | 'stopped';

/**
 * The reason why a session ended. After `stalled`, `unreadable` or `restarted`, a new session follows between
 * the same incarnations.
 */
export type SessionEnd = PeerEnd | 'stalled' | 'unreadable' | 'restarted';

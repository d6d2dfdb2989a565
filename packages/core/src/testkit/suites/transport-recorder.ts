// Wraps a transport and records every event that its listeners receive, in order.

import { strict as assert } from 'node:assert';

import type { ActorError } from '../../errors.ts';
import type { NodeAddress, NodeId, PeerIdentity } from '../../runtime/node.ts';
import type { Transport } from '../../plugin/transport.ts';
import type { Lane } from '../../plugin/lane.ts';

export type RecordedEvent =
  | { readonly kind: 'frame'; readonly peer: PeerIdentity; readonly bytes: Uint8Array; readonly lane: Lane }
  | { readonly kind: 'up' | 'down'; readonly peer: PeerIdentity };

export class TransportRecorder {
  readonly transport: Transport;
  readonly log: RecordedEvent[] = [];
  readonly dialFailures: { readonly to: NodeAddress; readonly error: ActorError }[] = [];

  constructor(transport: Transport) {
    this.transport = transport;
    transport.receive((peer, frame, lane) => {
      this.log.push({ kind: 'frame', peer, bytes: new Uint8Array(frame), lane });
    });
    transport.onLink((peer, up) => this.log.push({ kind: up ? 'up' : 'down', peer }));
    transport.onDialFailed?.((to, error) => this.dialFailures.push({ to, error }));
  }

  get address(): NodeAddress {
    return this.transport.address();
  }

  /** Sends a frame, and asserts that the transport accepts it. */
  assertSends(to: TransportRecorder, frame: Uint8Array, lane: Lane, message: string): void {
    assert.equal(this.transport.send(to.address, frame, lane), true, message);
  }

  frames(lane?: Lane): Uint8Array[] {
    return this.log.flatMap((record) =>
      record.kind === 'frame' && (lane === undefined || record.lane === lane) ? [record.bytes] : [],
    );
  }

  /** Returns the link events in order: `+b#1` for link-up and `-b#1` for link-down. */
  links(): string[] {
    return this.log.flatMap(({ kind, peer }) =>
      kind === 'frame' ? [] : [`${kind === 'up' ? '+' : '-'}${peer.nodeId}#${peer.incarnation}`],
    );
  }

  isLinked(nodeId: NodeId, incarnation = 1): boolean {
    return (
      this.links()
        .findLast((link) => link.slice(1) === `${nodeId}#${incarnation}`)
        ?.startsWith('+') === true
    );
  }

  /**
   * Checks the invariants of every log: there is at most one link to each peer at a time, and frames arrive
   * only while that link is up.
   */
  checkLog(): void {
    const up = new Map<NodeId, PeerIdentity>();
    for (const { kind, peer } of this.log) {
      const linked = up.get(peer.nodeId);
      if (kind === 'up') {
        assert.equal(
          linked,
          undefined,
          `a second link to ${peer.nodeId} came up while the first was still up`,
        );
        up.set(peer.nodeId, peer);
      } else {
        const what = kind === 'frame' ? 'a frame arrived' : 'a link went down';
        assert.equal(
          linked?.incarnation,
          peer.incarnation,
          `${what} without a preceding link-up for ${peer.nodeId}`,
        );
        if (kind === 'down') up.delete(peer.nodeId);
      }
    }
  }
}

// The accepting side of the handshake. It adds each incoming connection to a link, or refuses it with a
// reason.

import type { Socket } from 'node:net';
import { aboutPeer, type ClusterTraits } from '@actor/core/plugin';
import { admitIncoming, checkPeer } from './admission.ts';
import type { Dialer } from './dialer.ts';
import { sendRefusal } from './handshake.ts';
import { encodeHello, type Hello, createHello, type RefusalReason, type LocalNode } from './hello.ts';
import type { LinkTable } from './link-table.ts';
import type { IncomingHello } from './listener.ts';
import type { RefusalLog } from './refusal-log.ts';
import type { Security } from './security.ts';

export interface HandshakeResponderOptions {
  readonly self: LocalNode;
  readonly security: Security;
  readonly links: LinkTable;
  readonly linksMax: number;
  readonly dialer: Dialer;
  readonly refusalLog: RefusalLog;
  readonly onForeignNode: ClusterTraits['onForeignNode'];
}

export const placeholderLinkId: string = '0'.repeat(16);

export class HandshakeResponder {
  #options: HandshakeResponderOptions;

  constructor(options: HandshakeResponderOptions) {
    this.#options = options;
  }

  applyOptions(options: Pick<HandshakeResponderOptions, 'security' | 'linksMax'>): void {
    this.#options = { ...this.#options, ...options };
  }

  receive(incoming: IncomingHello): void {
    const { result } = incoming;
    if (result.kind !== 'complete') this.#refuseConnection(incoming, result.kind);
    else if (result.hello.kind !== 'hello') this.#refuseConnection(incoming, 'malformed');
    else {
      const reason = this.#checkHello(incoming, result.hello);
      if (reason === 'none') this.#admitConnection(incoming, result.hello);
      else this.#refuseConnection(incoming, reason, result.hello);
    }
  }

  /**
   * Tells a peer whose certificate was rejected that its connection is refused. Because the peer is
   * untrusted, the reply omits this node's cluster id, components and incarnation.
   */
  refuseUnauthenticated(socket: Socket): void {
    const { identity, ...rest } = this.#options.self;
    const self = { ...rest, clusterId: '', parts: '', identity: { ...identity, incarnation: 0 } };
    sendRefusal(
      socket,
      createHello(self, { kind: 'refusal', reason: 'identity', lane: 'control', linkId: placeholderLinkId }),
    );
  }

  #checkHello({ socket }: IncomingHello, hello: Hello): RefusalReason {
    const { self, security, links, linksMax } = this.#options;
    const { nodeId, address } = hello.identity;
    const reason = checkPeer(self, hello);
    if (reason !== 'none') return reason;
    if (!security.verifyIdentity(socket, hello.identity)) return 'identity';
    const link = links.forNode(nodeId);
    if (hello.lane === 'control') {
      if (link === undefined && links.size >= linksMax) return 'too-many-links';
      return admitIncoming(self, hello, link, this.#options.dialer.isDialing(address));
    }
    const isExpectedLane =
      link?.id === hello.linkId && !link.isDialedHere && link.state === 'opening' && !link.has(hello.lane);
    return isExpectedLane ? 'none' : 'no-such-link';
  }

  #admitConnection({ socket, rest, adopt }: IncomingHello, hello: Hello): void {
    const { self, links } = this.#options;
    const { lane, linkId, identity } = hello;
    adopt();
    socket.write(encodeHello(createHello(self, { kind: 'welcome', lane, linkId })));
    if (lane === 'control') {
      // The accepted link makes this node's own dial unnecessary.
      this.#options.dialer.abandonDial(identity.address);
      links.create(hello, linkId, false).add(lane, socket, rest);
    } else links.forNode(identity.nodeId)?.add(lane, socket, rest);
  }

  #refuseConnection({ socket }: IncomingHello, reason: RefusalReason, hello?: Hello): void {
    // A starting process asks for the placeholder link only to learn whether its id is taken.
    const isIdCheck = reason === 'no-such-link' && hello?.linkId === placeholderLinkId;
    if (!isIdCheck)
      this.#options.refusalLog.add(reason, {
        from: socket.remoteAddress ?? 'a closed socket',
        ...(hello && aboutPeer(hello.identity)),
        clusterName: hello?.clusterName,
      });
    const { lane = 'control', linkId = placeholderLinkId } = hello ?? {};
    const { self, security, links, onForeignNode } = this.#options;
    const foreign = reason === 'foreign-cluster-id' ? hello?.identity : undefined;
    const claimMs =
      foreign && security.verifyIdentity(socket, foreign) ? onForeignNode?.(foreign) : undefined;
    const linkedAddress = isIdCheck ? links.forNode(hello.identity.nodeId)?.peer.address : undefined;
    sendRefusal(socket, createHello(self, { kind: 'refusal', reason, lane, linkId, claimMs, linkedAddress }));
  }
}

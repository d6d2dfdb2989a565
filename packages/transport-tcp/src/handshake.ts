// Reads the handshake message (hello) from a socket, and performs the handshake of one outgoing connection.
// The callers choose the timeouts.

import { type Socket, SocketAddress } from 'node:net';
import { ActorError, formatAddress, type NodeAddress, type NodeId, type Runtime } from '@actor/core';
import { decodeHello, encodeHello, type Hello, type HelloResult, type RefusalReason } from './hello.ts';
import { dialError, type Security, unreachableError } from './security.ts';

export type HelloOutcome = Exclude<HelloResult, { readonly kind: 'partial' }>;

/**
 * Reads a hello, and calls `onHello` once with the result and any bytes that follow it. It is not called if
 * the socket closes first.
 */
export function readHello(socket: Socket, onHello: (result: HelloOutcome, rest: Buffer) => void): void {
  let received: Buffer = Buffer.alloc(0);
  const onData = (chunk: Buffer): void => {
    // Concatenating is cheap here: a hello usually arrives in one chunk, and an incomplete one never exceeds
    // `helloMaxBytes`.
    received = received.length === 0 ? chunk : Buffer.concat([received, chunk]);
    const result = decodeHello(received);
    if (result.kind === 'partial') return;
    socket.off('data', onData);
    socket.pause();
    onHello(result, result.kind === 'complete' ? received.subarray(result.bytes) : Buffer.alloc(0));
  };
  socket.on('data', onData);
}

/** The parameters of one attempt to open a connection. */
export interface AttemptOptions {
  readonly to: NodeAddress;
  readonly hello: Hello;
  readonly security: Security;
  readonly runtime: Runtime;
  readonly timeoutMs: number;
}

export interface AttemptEvents {
  /**
   * Called when the peer accepts the connection. Its identity has been verified as far as the security mode
   * allows.
   */
  onWelcome(socket: Socket, welcome: Hello, rest: Buffer): void;
  /** Called when the attempt fails, with the peer's refusal if it sent one. */
  onFailed(error: ActorError, refusal: Hello | undefined): void;
}

/**
 * Connects, sends the hello and reads the reply. Exactly one event follows, unless the returned function is
 * called to cancel the attempt.
 */
export function attemptConnection(
  { to, hello, security, runtime, timeoutMs }: AttemptOptions,
  events: AttemptEvents,
): () => void {
  let socket: Socket | undefined;
  let isFinished = false;
  const finish = (): boolean => {
    if (isFinished) return false;
    isFinished = true;
    timer.cancel();
    return true;
  };
  const fail = (error: ActorError, refusal?: Hello): void => {
    if (!finish()) return;
    socket?.destroy();
    events.onFailed(error, refusal);
  };
  const timer = runtime.after(timeoutMs, () =>
    fail(unreachableError(to, `no response within ${timeoutMs} ms`)),
  );
  const onSecure = (secure: Socket): void => {
    secure.write(encodeHello(hello));
    readHello(secure, (reply, rest) => {
      if (reply.kind !== 'complete') {
        fail(refusalError(to, reply.kind));
        return;
      }
      const peer = reply.hello;
      // Verify the peer's identity even if it refused the connection. A forged refusal could otherwise
      // convince this node that its incarnation is obsolete.
      if (!security.verifyIdentity(secure, peer.identity)) {
        fail(refusalError(to, 'identity', peer, hello.identity.nodeId));
      } else if (peer.kind !== 'welcome') fail(refusalError(to, peer.reason, peer), peer);
      else if (finish()) events.onWelcome(secure, peer, rest);
    });
  };
  try {
    // `connect` checks the port only after it has created a handle, which it then never closes.
    const { port } = new SocketAddress({ port: to.port });
    socket = security.dial({ host: to.host, port }, onSecure);
    socket.on('error', (error) => fail(dialError(error, to)));
    // A listener that expects TLS closes a plaintext connection without a reply.
    const hint = security.authenticated
      ? ''
      : '; if that node has a secret or certificates, this node needs them too';
    socket.on('close', () =>
      fail(unreachableError(to, `the connection was closed before the handshake completed${hint}`)),
    );
  } catch (error) {
    // Node throws synchronously for an invalid address, such as a port above 65,535. The caller is still
    // notified asynchronously.
    runtime.microtask(() => fail(dialError(error as Error & { syscall?: string }, to)));
  }
  return () => {
    if (finish()) socket?.destroy();
  };
}

/**
 * Sends a handshake reply that refuses the connection, and then ends the connection. Incoming data is still
 * drained, because unread data would cause a TCP reset, which could discard the reply.
 */
export function sendRefusal(socket: Socket, refusal: Hello): void {
  socket.end(encodeHello(refusal));
  socket.resume();
}

/**
 * Returns the error that the dialer reports for a refused link. `refusedBy` is the node that refused, which
 * may be this one.
 */
export function refusalError(
  to: NodeAddress,
  reason: RefusalReason,
  peer?: Hello,
  refusedBy: NodeId | undefined = peer?.identity.nodeId,
): ActorError {
  const details = {
    host: to.host,
    port: to.port,
    reason,
    ...(peer === undefined ? {} : { nodeId: peer.identity.nodeId, clusterName: peer.clusterName, refusedBy }),
    ...(peer?.claimMs !== undefined && { claimMs: peer.claimMs }),
  };
  const why =
    reason === 'other-parts'
      ? `the node runs with ${peer?.parts}, ${refusalExplanations[reason]}`
      : refusalExplanations[reason];
  return new ActorError(refusalErrorCode(reason), `${formatAddress(to)}: the link was refused: ${why}.`, {
    details,
  });
}

const refusalExplanations: Readonly<Record<RefusalReason, string>> = {
  none: 'no reason was given',
  malformed: 'the handshake message is not a valid hello',
  version: 'the two nodes have no protocol version in common',
  'foreign-cluster': 'the node belongs to a cluster with a different name',
  'foreign-cluster-id':
    'the node belongs to a cluster with the same name that was bootstrapped separately. Check that both nodes have the right addresses of their peers and their database, and the right data directory. To form one cluster, start the nodes with joinAddresses or bootstrapExpect',
  self: 'the node dialed its own address',
  'node-id-taken': 'both nodes have the same id',
  'old-incarnation': 'a newer incarnation of the node is known',
  identity: 'the certificate has expired, or was issued by another CA or for another node',
  duplicate: 'a link between the two nodes already exists',
  'too-many-links': 'the node has reached its maximum number of links',
  'no-such-link': 'the link that this connection belongs to does not exist',
  'other-parts':
    'which differs from this node; stop all nodes of the cluster and restart them with the same configuration',
};

function refusalErrorCode(
  reason: RefusalReason,
): 'ACTOR_UNAUTHENTICATED' | 'ACTOR_NO_ROUTE' | 'ACTOR_PROTOCOL_MISMATCH' {
  switch (reason) {
    case 'identity':
      return 'ACTOR_UNAUTHENTICATED';
    case 'duplicate':
    case 'too-many-links':
    case 'no-such-link':
      return 'ACTOR_NO_ROUTE';
    case 'none':
    case 'malformed':
    case 'version':
    case 'foreign-cluster':
    case 'foreign-cluster-id':
    case 'self':
    case 'node-id-taken':
    case 'old-incarnation':
    case 'other-parts':
      return 'ACTOR_PROTOCOL_MISMATCH';
  }
}

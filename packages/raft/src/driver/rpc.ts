// Request/response RPC between the Raft plugins of two nodes. A frame has a 1-byte frame type, a 4-byte
// request id and a 1-byte method, followed by the request, the response, or an error as JSON.
//
// An inquiry is only a header, and asks whether the peer is still serving a request. Frames arrive in order, so if the
// peer isn't, the request or its response was lost, and the peer responds with an error.
import { ActorError, actorErrorCodes, isActorError, type NodeId, type Runtime } from '@actor/core';
import {
  type Channel,
  firstRequestId,
  messageOf,
  ownedBytes,
  type PeerIdentity,
  type PendingRequest,
  type PendingRequests,
  type RequestTimeout,
} from '@actor/core/plugin';
import { stoppedError } from './leader-tracker.ts';

/** The RPC methods. The array index is the method's number on the wire. */
const rpcMethods = ['propose', 'join', 'snapshot', 'leave', 'hold'] as const;
export type RpcMethod = (typeof rpcMethods)[number];
export type RpcHandler = (request: Uint8Array, from: PeerIdentity) => Promise<Uint8Array>;

/** Checks a call that is waiting for its response, so that the caller need not send it again just in case. */
export interface CallWatch {
  readonly intervalMs: number;
  /** Returns an error if the call should stop waiting. Otherwise, an inquiry is sent. */
  readonly check: () => ActorError | undefined;
}

interface PendingCall {
  readonly to: NodeId;
  readonly method: RpcMethod;
  readonly watch: CallWatch | undefined;
  checkedMs: number;
  readonly reply: PendingRequest<Uint8Array>;
}

const [request, response, errorResponse, inquiry] = [0, 1, 2, 3];
const rpcHeaderBytes = 6;
/** The maximum number of requests in flight in each direction. */
const requestsInFlightMax = 65_536;

export class RaftRpc {
  readonly #channel: Channel;
  readonly #requests: PendingRequests;
  readonly #handlers = new Map<RpcMethod, RpcHandler>();
  readonly #pendingCalls = new Map<number, PendingCall>();
  readonly #unsubscribes: readonly (() => void)[];
  /** The incarnation number of each connected node, which changes when that node restarts. */
  readonly #connectedIncarnations = new Map<NodeId, number>();
  readonly #runtime: Runtime;
  /** The requests that this node is serving, each as `requestId nodeId`. */
  readonly #activeRequests = new Set<string>();
  #lastRequestId: number;

  constructor(channel: Channel, requests: PendingRequests, runtime: Runtime) {
    this.#lastRequestId = firstRequestId(runtime);
    this.#runtime = runtime;
    this.#channel = channel;
    this.#requests = requests;
    this.#unsubscribes = [
      channel.receive((from, bytes) => this.#receive(from, bytes)),
      channel.onLink((peer, isUp) => this.#onLinkChange(peer, isUp)),
    ];
  }

  /** The ids of the connected nodes. */
  get linked(): readonly NodeId[] {
    return [...this.#connectedIncarnations.keys()];
  }

  isLinked(nodeId: NodeId): boolean {
    return this.#connectedIncarnations.has(nodeId);
  }

  serve(method: RpcMethod, handler: RpcHandler): void {
    this.#handlers.set(method, handler);
  }

  /**
   * Sends a request and resolves with the response.
   * @throws {@link ActorError} The remote handler's error; ACTOR_NO_ROUTE if the request was not sent;
   * ACTOR_LINK_LOST or ACTOR_ASK_TIMEOUT if it may have been sent; or the signal's reason.
   */
  async call(
    to: NodeId,
    method: RpcMethod,
    bytes: Uint8Array,
    timeout: RequestTimeout,
    watch?: CallWatch,
  ): Promise<Uint8Array> {
    const requestId = (this.#lastRequestId = (this.#lastRequestId + 1) >>> 0);
    const details = { nodeId: to };
    const timeoutError = (): ActorError =>
      new ActorError('ACTOR_ASK_TIMEOUT', `Node ${to} did not respond to a Raft request in time.`, {
        details,
      });
    const onSettled = (): void => void this.#pendingCalls.delete(requestId);
    const reply = this.#requests.open<Uint8Array>({ timeoutError, onSettled, ...timeout });
    this.#pendingCalls.set(requestId, { to, method, reply, watch, checkedMs: this.#runtime.monotonicMs() });
    try {
      if (this.#pendingCalls.size > requestsInFlightMax || !this.#send(to, request, requestId, method, bytes))
        throw new ActorError(
          'ACTOR_NO_ROUTE',
          `The Raft request can't be sent because node ${to} is unreachable or too many requests are in flight. Retry later.`,
          { details },
        );
    } catch (error) {
      reply.reject(error);
    }
    return reply.promise;
  }

  /** Checks the watched calls that are due. */
  tick(): void {
    const nowMs = this.#runtime.monotonicMs();
    for (const [requestId, call] of this.#pendingCalls) {
      if (call.watch === undefined || nowMs - call.checkedMs < call.watch.intervalMs) continue;
      call.checkedMs = nowMs;
      const error = call.watch.check();
      if (error === undefined) this.#send(call.to, inquiry, requestId, call.method, new Uint8Array(0));
      else call.reply.reject(error);
    }
  }

  close(): void {
    for (const unsubscribe of this.#unsubscribes) unsubscribe();
    for (const { reply } of [...this.#pendingCalls.values()]) reply.reject(stoppedError('unknown'));
  }

  #onLinkChange({ nodeId, incarnation }: PeerIdentity, isUp: boolean): void {
    if (isUp) this.#connectedIncarnations.set(nodeId, incarnation);
    // Ignore the disconnect of a peer's previous process, which may be reported after the restarted peer has
    // connected.
    if (isUp || this.#connectedIncarnations.get(nodeId) !== incarnation) return;
    this.#connectedIncarnations.delete(nodeId);
    const reason = new ActorError(
      'ACTOR_LINK_LOST',
      `The connection to node ${nodeId} was lost before it responded to a Raft request.`,
      {
        details: { nodeId },
      },
    );
    for (const { to, reply } of [...this.#pendingCalls.values()]) if (to === nodeId) reply.reject(reason);
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    const method = rpcMethods[bytes[5] ?? -1];
    if (bytes.length < rpcHeaderBytes || method === undefined) return;
    const requestId = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
    const view = bytes.subarray(rpcHeaderBytes);
    // The receiver may retain the body, so it must not share memory with a reusable buffer.
    const body = this.#channel.ownFrames ? ownedBytes(view) : new Uint8Array(view);
    if (bytes[0] === request) {
      void this.#handleRequest(from, requestId, method, body);
      return;
    }
    if (bytes[0] === inquiry && !this.#activeRequests.has(`${requestId} ${from.nodeId}`)) {
      const lost = new ActorError('ACTOR_LINK_LOST', 'A Raft request or its response was lost.');
      this.#send(from.nodeId, errorResponse, requestId, method, encodeError(lost));
    }
    const call = this.#pendingCalls.get(requestId);
    if (call?.to !== from.nodeId) return;
    if (bytes[0] === response) call.reply.resolve(body);
    else if (bytes[0] === errorResponse) call.reply.reject(decodeError(body, from.nodeId));
  }

  async #handleRequest(
    from: PeerIdentity,
    requestId: number,
    method: RpcMethod,
    body: Uint8Array,
  ): Promise<void> {
    const handler = this.#handlers.get(method);
    if (handler === undefined) return;
    const key = `${requestId} ${from.nodeId}`;
    this.#activeRequests.add(key);
    let payload: Uint8Array;
    let frameType = response;
    try {
      if (this.#activeRequests.size > requestsInFlightMax)
        throw new ActorError(
          'ACTOR_PROPOSAL_DROPPED',
          'This node is already serving the maximum number of Raft requests. Retry later.',
        );
      payload = await handler(body, from);
    } catch (error) {
      frameType = errorResponse;
      payload = encodeError(error);
    }
    this.#activeRequests.delete(key);
    try {
      this.#send(from.nodeId, frameType, requestId, method, payload);
    } catch (error) {
      // The request was handled, but the response is too large to send.
      const reason = isActorError(error)
        ? error.message
        : 'The response to a Raft request could not be sent.';
      this.#send(
        from.nodeId,
        errorResponse,
        requestId,
        method,
        encodeError(new ActorError('ACTOR_REMOTE', reason)),
      );
    }
  }

  #send(to: NodeId, frameType: number, requestId: number, method: RpcMethod, body: Uint8Array): boolean {
    const offset = this.#channel.headBytes;
    const frame = Buffer.allocUnsafe(offset + rpcHeaderBytes);
    frame[offset] = frameType;
    frame.writeUInt32BE(requestId, offset + 1);
    frame[offset + 5] = rpcMethods.indexOf(method);
    return this.#channel.sendInPlace(to, frame, body);
  }
}

export function encodeError(error: unknown): Uint8Array {
  const known = isActorError(error) ? error : new ActorError('ACTOR_REMOTE', messageOf(error));
  const { outcome, details, message } = known;
  // Don't send ACTOR_NODE_STOPPED to the peer, because the caller there would conclude that its own node has
  // stopped.
  const code = known.code === 'ACTOR_NODE_STOPPED' ? 'ACTOR_LEADERSHIP_LOST' : known.code;
  return new TextEncoder().encode(JSON.stringify({ code, outcome, details, message }));
}

/** Decodes an error from a peer. The input is untrusted, so a malformed error becomes ACTOR_REMOTE. */
export function decodeError(bytes: Uint8Array, nodeId: NodeId): ActorError {
  try {
    const { code, outcome, details, message } = JSON.parse(new TextDecoder().decode(bytes)) as ActorError;
    // A newer release may send a code that this one doesn't know. Checking the list also excludes inherited
    // names such as `constructor`.
    if (!actorErrorCodes.includes(code)) throw new TypeError(`unknown error code ${String(code)}`);
    const hadNoEffect = outcome === 'none';
    return new ActorError(code, String(message), {
      outcome: hadNoEffect ? 'none' : 'unknown',
      details: { ...details, nodeId },
    });
  } catch (cause) {
    return new ActorError(
      'ACTOR_REMOTE',
      `Node ${nodeId} rejected a Raft request with an error that could not be decoded.`,
      { cause },
    );
  }
}

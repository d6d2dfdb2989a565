// Maps node ids to their current addresses, learned from links and from membership. It also discovers which
// node is at an address, by sending requests there until a node replies.

import { firstRequestId } from './request-ids.ts';
import { onAbort } from '../abort.ts';
import { ActorError, isActorError } from '../errors.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import type { Channels } from './channels.ts';
import type { AddressBook, Timing } from './context.ts';
import { formatAddress, type NodeAddress, type NodeId, type PeerIdentity } from '../runtime/node.ts';
import type { Transport } from './transport.ts';

/** How long a dial and its reply may take before the attempt counts as failed. */
const answerMs = 1_000;
/** The maximum number of nodes to remember. The least recently updated entry is evicted first. */
const nodesMax = 16_384;

export interface NodeAddressBookOptions {
  readonly nodeId: NodeId;
  readonly transport: Transport;
  readonly channels: Channels;
  readonly runtime: Runtime;
  readonly timing: Timing;
}

interface AddressEntry {
  readonly address: NodeAddress;
  readonly incarnation: number;
}

// `connect` exchanges frames of this form: [kind, 1 byte][nonce, 4 bytes].
const identifyRequestKind = 1;
const identifyReplyKind = 2;
const rejectionCodes: ReadonlySet<string> = new Set(['ACTOR_UNAUTHENTICATED', 'ACTOR_PROTOCOL_MISMATCH']);

export class NodeAddressBook implements AddressBook {
  readonly isRefused: AddressBook['isRefused'];
  readonly #options: NodeAddressBookOptions;
  readonly #entries = new Map<NodeId, AddressEntry>();
  /** The newest incarnation of each node whose link is up. Such a node stays reachable after `forget`. */
  readonly #linkedPeers = new Map<NodeId, PeerIdentity>();
  /** The node that last replied at each dialled address. */
  readonly #nodeByAddress = new Map<string, NodeId>();
  readonly #pendingConnects = new Map<number, PendingConnect>();
  #nonce: number;
  #isClosed = false;

  constructor(options: NodeAddressBookOptions) {
    this.#options = options;
    this.isRefused = options.transport.isRefused?.bind(options.transport);
    this.#nonce = firstRequestId(options.runtime);
    options.channels.onLink((peer, up) => {
      if (up) this.#onLinkUp(peer);
      else if (this.#linkedPeers.get(peer.nodeId)?.incarnation === peer.incarnation)
        this.#linkedPeers.delete(peer.nodeId);
    });
    options.channels.hostChannel.receive((from, bytes) => this.#receive(from, bytes));
    options.transport.onDialFailed?.((to, error) => {
      for (const attempt of [...this.#pendingConnects.values()]) attempt.dialFailed(to, error);
    });
  }

  own(): NodeAddress {
    return this.#options.transport.address();
  }

  addressOf(nodeId: NodeId): NodeAddress | undefined {
    return this.#find(nodeId)?.address;
  }

  nodeAt(address: NodeAddress): NodeId | undefined {
    return this.#nodeByAddress.get(formatAddress(address));
  }

  learn(nodeId: NodeId, address: NodeAddress): void {
    this.#setAndEvictOldest(this.#entries, nodeId, {
      address,
      incarnation: this.#find(nodeId)?.incarnation ?? 0,
    });
  }

  forget(nodeId: NodeId): void {
    this.#entries.delete(nodeId);
  }

  connect(address: NodeAddress, options: { readonly signal?: AbortSignal } = {}): Promise<PeerIdentity> {
    const { signal } = options;
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw stoppedError();
      if (formatAddress(address) === formatAddress(this.own())) {
        throw noRouteError(address, "it is this node's own address");
      }
      const nonce = (this.#nonce = (this.#nonce + 1) >>> 0);
      const aborted = (): void => attempt.settle(() => reject(signal?.reason as Error));
      const attempt = new PendingConnect(address, this.#options, {
        sendRequest: () => this.#sendFrame(address, identifyRequestKind, nonce),
        answered: (peer) => {
          this.#recordNodeAt(address, peer.nodeId);
          resolve(peer);
        },
        failed: (error) => {
          // A transport may detect on its own that it has dialled its own node.
          if (isActorError(error) && error.details['reason'] === 'self') {
            this.#recordNodeAt(address, this.#options.nodeId);
          }
          reject(error);
        },
        done: () => {
          this.#pendingConnects.delete(nonce);
          unlisten?.();
        },
      });
      this.#pendingConnects.set(nonce, attempt);
      const unlisten = signal && onAbort(signal, aborted);
      attempt.startAttempt();
    });
  }

  /** Rejects the pending `connect` calls and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const attempt of [...this.#pendingConnects.values()]) attempt.fail(stoppedError());
  }

  #find(nodeId: NodeId): AddressEntry | undefined {
    return this.#entries.get(nodeId) ?? this.#linkedPeers.get(nodeId);
  }

  #onLinkUp(peer: PeerIdentity): void {
    const { nodeId, incarnation } = peer;
    // A link to an old incarnation can come up late, and must not replace a newer one.
    const replaces = (known: AddressEntry | undefined): boolean => (known?.incarnation ?? 0) <= incarnation;
    if (replaces(this.#linkedPeers.get(nodeId))) this.#linkedPeers.set(nodeId, peer);
    if (replaces(this.#find(nodeId))) this.#setAndEvictOldest(this.#entries, nodeId, peer);
  }

  #recordNodeAt(address: NodeAddress, nodeId: NodeId): void {
    this.#setAndEvictOldest(this.#nodeByAddress, formatAddress(address), nodeId);
  }

  /** Stores an entry, and evicts the least recently updated ones beyond the limit. */
  #setAndEvictOldest<V>(entries: Map<string, V>, key: string, value: V): void {
    entries.delete(key);
    entries.set(key, value);
    for (const oldest of entries.keys()) {
      if (entries.size <= nodesMax) break;
      entries.delete(oldest);
    }
  }

  #sendFrame(address: NodeAddress, kind: number, nonce: number): boolean {
    const bytes = new Uint8Array(5);
    const view = new DataView(bytes.buffer);
    view.setUint8(0, kind);
    view.setUint32(1, nonce);
    return this.#options.channels.hostChannel.sendTo(address, bytes);
  }

  #receive(from: PeerIdentity, bytes: Uint8Array): void {
    if (bytes.length !== 5) return;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const nonce = view.getUint32(1);
    if (view.getUint8(0) === identifyRequestKind) this.#sendFrame(from.address, identifyReplyKind, nonce);
    else if (view.getUint8(0) === identifyReplyKind) this.#pendingConnects.get(nonce)?.resolveWithPeer(from);
  }
}

interface ConnectCallbacks {
  readonly sendRequest: () => boolean;
  readonly answered: (peer: PeerIdentity) => void;
  readonly failed: (error: Error) => void;
  readonly done: () => void;
}

/**
 * A pending `connect` call. It consists of attempts, each of which ends with a reply, a failed dial or a timeout.
 */
class PendingConnect {
  readonly #address: NodeAddress;
  readonly #options: NodeAddressBookOptions;
  readonly #callbacks: ConnectCallbacks;
  #attemptCount = 0;
  #timer: Timer | undefined;
  #isAttemptInProgress = false;
  #isSettled = false;
  #lastFailure: ActorError | undefined;

  constructor(address: NodeAddress, options: NodeAddressBookOptions, callbacks: ConnectCallbacks) {
    this.#address = address;
    this.#options = options;
    this.#callbacks = callbacks;
  }

  startAttempt(): void {
    this.#attemptCount += 1;
    this.#isAttemptInProgress = true;
    this.#timer = this.#options.runtime.after(answerMs, () => this.#onAttemptFailed());
    // The transport may report a failed dial synchronously, inside `sendRequest`. The attempt has then
    // already been counted as failed, and must not be counted again.
    if (!this.#callbacks.sendRequest() && this.#isAttemptInProgress) this.#onAttemptFailed();
  }

  resolveWithPeer(peer: PeerIdentity): void {
    this.settle(() => this.#callbacks.answered(peer));
  }

  dialFailed(to: NodeAddress, error: ActorError): void {
    if (formatAddress(to) !== formatAddress(this.#address)) return;
    this.#lastFailure = error;
    if (rejectionCodes.has(error.code)) this.fail(error);
    // A failed dial counts only while an attempt is in progress. The transport also redials on its own
    // between attempts, and those failures are ignored.
    else if (this.#isAttemptInProgress) this.#onAttemptFailed();
  }

  fail(error: Error): void {
    this.settle(() => this.#callbacks.failed(error));
  }

  settle(finish: () => void): void {
    if (this.#isSettled) return;
    this.#isSettled = true;
    this.#timer?.cancel();
    this.#callbacks.done();
    finish();
  }

  #onAttemptFailed(): void {
    const { runtime, timing } = this.#options;
    this.#isAttemptInProgress = false;
    this.#timer?.cancel();
    if (this.#isSettled) return;
    if (this.#attemptCount > timing.maxRetries) {
      const tries = `${this.#attemptCount} ${this.#attemptCount === 1 ? 'try' : 'tries'}`;
      this.fail(noRouteError(this.#address, `no node replied after ${tries}`, this.#lastFailure));
      return;
    }
    const jitter = 0.5 + runtime.random();
    this.#timer = runtime.after(timing.retryDelayMs * jitter, () => this.startAttempt());
  }
}

function noRouteError(to: NodeAddress, why: string, cause?: ActorError): ActorError {
  const address = formatAddress(to);
  const options = { details: { address }, ...(cause === undefined ? {} : { cause }) };
  const lastFailure = cause === undefined ? '' : ` The last connection failed: ${cause.message}`;
  return new ActorError('ACTOR_NO_ROUTE', `No node at ${address}: ${why}.${lastFailure}`, options);
}

function stoppedError(): ActorError {
  return new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.');
}

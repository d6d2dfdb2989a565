// Joins a cluster by address: dials each seed, requests admission from the node that responds, and retries if
// no reply arrives.

import { ActorError, isActorError } from '../errors.ts';
import type { MembershipContext } from '../plugin/membership.ts';
import { formatAddress, type NodeAddress, type NodeId, type PeerIdentity } from '../runtime/node.ts';
import { isError, messageOf } from '../thrown.ts';

export type JoiningContext = Pick<
  MembershipContext,
  'nodeId' | 'incarnation' | 'address' | 'addresses' | 'runtime' | 'timing'
>;

const admissionTimeoutMs = 1_000;

/** Implements joining by address for a membership plugin. */
export class Joining {
  readonly #context: JoiningContext;
  readonly #sendAdmissionRequest: (peer: PeerIdentity) => void;
  readonly #admissionWaitersByNode = new Map<NodeId, Set<() => void>>();
  /**
   * The abort controllers of the pending join attempts. They don't share one signal, because Node.js warns
   * about many listeners on a signal, and `AbortSignal.any` leaks memory when it is used on a long-lived one.
   */
  readonly #attemptAbortControllers = new Set<AbortController>();
  /** The addresses that are known to lead back to this node, including its aliases. */
  readonly #ownAddresses = new Set<string>();
  #closeError: ActorError | undefined;

  /** @param request - sends an admission request to the peer */
  constructor(context: JoiningContext, request: (peer: PeerIdentity) => void) {
    this.#context = context;
    this.#sendAdmissionRequest = request;
    this.#ownAddresses.add(formatAddress(context.address));
  }

  /** Implements `Membership.join`. */
  async join(seeds: readonly NodeAddress[], signal: AbortSignal | undefined): Promise<void> {
    this.#throwIfClosed(signal);
    const others = new Map(seeds.map((seed) => [formatAddress(seed), seed]));
    for (const own of this.#ownAddresses) others.delete(own);
    const failures: unknown[] = [];
    const controllers = [...others.values()].map(() => new AbortController());
    const abort = (): void => controllers.forEach((controller) => controller.abort(signal?.reason));
    signal?.addEventListener('abort', abort, { once: true });
    const attempts = [...others.values()].map(async (address, index) => {
      const controller = controllers[index] ?? new AbortController();
      this.#attemptAbortControllers.add(controller);
      try {
        await this.#joinThrough(address, controller.signal);
      } catch (error) {
        if (isActorError(error) && error.details['reason'] === 'self')
          this.#ownAddresses.add(formatAddress(address));
        else failures.push(error);
        throw error;
      } finally {
        this.#attemptAbortControllers.delete(controller);
      }
    });
    void Promise.allSettled(attempts).then(() => signal?.removeEventListener('abort', abort));
    // The join succeeds as soon as one seed node admits this node. The attempts with the other seeds
    // continue, because those seeds might be on the other side of a network partition.
    await Promise.any(attempts).catch(() => {
      this.#throwIfClosed(signal);
      if (seeds.length === 0) {
        const why =
          "There is no cluster to join: the list of addresses is empty. Pass the address of a member, such as 'localhost:8081'.";
        throw new ActorError('ACTOR_NO_ROUTE', why, { details: { addresses: [] } });
      }
      throw joinFailedError(
        [...others.keys()].filter((other) => !this.#ownAddresses.has(other)),
        failures,
      );
    });
  }

  /** Aborts the pending joins, and rejects all later ones. */
  close(why: ActorError): void {
    this.#closeError ??= why;
    for (const attempt of this.#attemptAbortControllers) attempt.abort(why);
  }

  /** Records that a node has admitted this node. */
  admitted(by: NodeId): void {
    for (const admitted of [...(this.#admissionWaitersByNode.get(by) ?? [])]) admitted();
  }

  #throwIfClosed(signal: AbortSignal | undefined): void {
    signal?.throwIfAborted();
    if (this.#closeError !== undefined) throw this.#closeError;
  }

  async #joinThrough(address: NodeAddress, signal: AbortSignal): Promise<void> {
    const { addresses, nodeId, incarnation, timing } = this.#context;
    const peer = await addresses.connect(address, { signal });
    if (peer.nodeId === nodeId && peer.incarnation === incarnation) {
      const details = { reason: 'self' };
      throw new ActorError('ACTOR_NO_ROUTE', `${formatAddress(address)} is this node itself.`, { details });
    }
    for (let attempt = 0; attempt <= timing.maxRetries; attempt += 1) {
      if (await this.#requestAdmission(peer, signal)) return;
    }
    throw new ActorError(
      'ACTOR_NO_ROUTE',
      `${peer.nodeId} at ${formatAddress(address)} did not admit this node.`,
    );
  }

  /** Sends one admission request. Resolves with false if no admission arrives in time. */
  #requestAdmission(peer: PeerIdentity, signal: AbortSignal): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const waiting = this.#admissionWaitersByNode.get(peer.nodeId) ?? new Set();
      const settle = (finish: () => void): void => {
        timer.cancel();
        signal.removeEventListener('abort', aborted);
        waiting.delete(admitted);
        if (waiting.size === 0) this.#admissionWaitersByNode.delete(peer.nodeId);
        finish();
      };
      const aborted = (): void => settle(() => reject(signal.reason as Error));
      const admitted = (): void => settle(() => resolve(true));
      const timer = this.#context.runtime.after(admissionTimeoutMs, () => settle(() => resolve(false)));
      if (signal.aborted) return aborted();
      signal.addEventListener('abort', aborted, { once: true });
      this.#admissionWaitersByNode.set(peer.nodeId, waiting.add(admitted));
      this.#sendAdmissionRequest(peer);
    });
  }
}

const shownFailuresMax = 5;

function joinFailedError(addresses: readonly string[], failures: readonly unknown[]): ActorError {
  const refusal = failures.find(
    (error) => isActorError(error, 'ACTOR_UNAUTHENTICATED') || isActorError(error, 'ACTOR_PROTOCOL_MISMATCH'),
  );
  const cause = refusal ?? failures[0];
  const code = isActorError(refusal) ? refusal.code : 'ACTOR_NO_ROUTE';
  // An address where nothing listens fails first, and must not hide why the others failed.
  const shown = refusal === undefined ? failures.slice(0, shownFailuresMax) : [refusal];
  const why = shown.map((error) => (isError(error) ? ` ${messageOf(error)}` : '')).join('');
  const summary =
    addresses.length === 0
      ? 'There is no cluster to join: the only address is that of this node.'
      : `Can't join the cluster at ${addresses.join(', ')}.`;
  const details = { ...(isActorError(refusal) ? refusal.details : {}), addresses };
  return new ActorError(code, `${summary}${why}`, { details, cause });
}

// Implements `Transport` over a carrier of packets. It has the lifecycle and the listeners, and leaves the
// traffic to a `Router`, which exists once the carrier has an address.

import { onAbort } from '../abort.ts';
import { ActorError } from '../errors.ts';
import type { Lane } from '../plugin/lane.ts';
import { ListenerList } from '../plugin/listener-list.ts';
import type { Transport, TransportContext, TransportFeatures } from '../plugin/transport.ts';
import type { CapacityUsage } from '../runtime/capacity.ts';
import type { NodeAddress, PeerIdentity } from '../runtime/node.ts';
import type { StartOptions, StopOptions, Unsubscribe } from '../runtime/startable.ts';
import type { RenewingCarrier } from './renewing-carrier.ts';
import { Router } from './router.ts';
import type { BasicTransportSettings } from './transport-options.ts';

type ReceiveListener = (from: PeerIdentity, frame: Uint8Array, lane: Lane) => void;
type LinkListener = (peer: PeerIdentity, up: boolean) => void;
type DialFailedListener = (to: NodeAddress, error: ActorError) => void;

export class PacketTransport implements Transport {
  readonly kind: string;
  readonly supports: TransportFeatures;
  readonly #carrier: RenewingCarrier;
  readonly #context: TransportContext;
  readonly #settings: BasicTransportSettings;
  readonly #receivers: ListenerList<ReceiveListener>;
  readonly #linkListeners: ListenerList<LinkListener>;
  readonly #dialFailedListeners: ListenerList<DialFailedListener>;
  readonly #startController = new AbortController();
  #router: Router | undefined;
  #startPromise: Promise<void> | undefined;
  #stopPromise: Promise<void> | undefined;

  constructor(carrier: RenewingCarrier, context: TransportContext, settings: BasicTransportSettings) {
    const { kind, frameMaxBytes, authenticated } = settings;
    const onThrown = (err: unknown): void => carrier.warn('a listener threw', { err });
    this.kind = kind;
    this.supports = { frameMaxBytes, authenticated, dialFailures: true, ownFrames: true };
    this.#carrier = carrier;
    this.#context = context;
    this.#settings = settings;
    this.#receivers = new ListenerList(onThrown);
    this.#linkListeners = new ListenerList(onThrown);
    this.#dialFailedListeners = new ListenerList(onThrown);
  }

  async start({ signal }: StartOptions = {}): Promise<void> {
    signal?.throwIfAborted();
    if (this.#stopPromise !== undefined) throw transportStoppedError();
    return (this.#startPromise ??= this.#start(signal));
  }

  stop({ deadlineMs = 5_000 }: StopOptions = {}): Promise<void> {
    return (this.#stopPromise ??= this.#stop(this.#context.runtime.monotonicMs() + deadlineMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  address(): NodeAddress {
    if (this.#router !== undefined) return this.#router.address;
    throw new ActorError('ACTOR_NODE_NOT_STARTED', 'The transport has no address until it has started.');
  }

  send(to: NodeAddress, frame: Uint8Array, lane: Lane): boolean {
    this.#checkFrameSize(frame);
    return this.#router?.send(to, frame, lane) ?? false;
  }

  broadcast(frame: Uint8Array, lane: Lane): void {
    this.#checkFrameSize(frame);
    for (const { address } of this.#peers()) this.send(address, frame, lane);
  }

  receive(listener: ReceiveListener): Unsubscribe {
    return this.#receivers.add(listener);
  }

  onLink(listener: LinkListener): Unsubscribe {
    const unsubscribe = this.#linkListeners.add(listener);
    for (const peer of this.#peers()) listener(peer, true);
    return unsubscribe;
  }

  onDialFailed(listener: DialFailedListener): Unsubscribe {
    return this.#dialFailedListeners.add(listener);
  }

  get warnings(): readonly string[] {
    return this.#carrier.warnings;
  }

  capacity(): readonly CapacityUsage[] {
    return [{ limit: 'transport.linksMax', used: this.#peers().length, max: this.#settings.linksMax }];
  }

  async #start(signal: AbortSignal | undefined): Promise<void> {
    const controller = this.#startController;
    const unlisten = signal && onAbort(signal, () => controller.abort(signal.reason));
    try {
      const address = await this.#carrier.start((packet) => this.#router?.receive(packet), controller.signal);
      controller.signal.throwIfAborted();
      this.#router = new Router({
        address,
        carrier: this.#carrier,
        context: this.#context,
        settings: this.#settings,
        onFrame: (from, frame, lane) => this.#receivers.notify((listener) => listener(from, frame, lane)),
        onLink: (peer, up) => this.#linkListeners.notify((listener) => listener(peer, up)),
        onDialFailed: (to, error) => this.#dialFailedListeners.notify((listener) => listener(to, error)),
      });
    } catch (error) {
      await this.stop({ deadlineMs: 0 });
      throw error;
    } finally {
      unlisten?.();
    }
  }

  async #stop(untilMs: number): Promise<void> {
    if (this.#router === undefined) this.#startController.abort(transportStoppedError());
    await this.#router?.stop(untilMs);
    await this.#carrier.stop(untilMs);
  }

  #peers(): readonly PeerIdentity[] {
    return this.#router?.peers() ?? [];
  }

  #checkFrameSize({ length: bytes }: Uint8Array): void {
    const { frameMaxBytes } = this.supports;
    if (bytes <= frameMaxBytes) return;
    throw new ActorError(
      'ACTOR_FRAME_TOO_LARGE',
      `A frame of ${bytes} bytes exceeds frameMaxBytes (${frameMaxBytes}). Send smaller frames or raise the limit.`,
      { details: { bytes, frameMaxBytes } },
    );
  }
}

function transportStoppedError(): ActorError {
  return new ActorError('ACTOR_NODE_STOPPED', "A stopped transport can't be restarted. Create a new one.");
}

// Replaces the user's `BasicTransport` when it has stopped working, as a broker's client does once it gives up
// reconnecting. A transport counts as broken if every send has failed, and no packet has arrived, for as long as a link
// survives without progress, and a send to the node's own address then fails too. So unreachable peers don't count, and
// a replacement closes no link that still works.

import { backoffMs } from '../async/backoff.ts';
import { pause } from '../async/pause.ts';
import { ActorError } from '../errors.ts';
import { requireMethods } from '../plugin/plugin-check.ts';
import type { TransportContext } from '../plugin/transport.ts';
import { formatAddress, type NodeAddress } from '../runtime/node.ts';
import { messageOf } from '../thrown.ts';
import { Carrier } from './carrier.ts';
import type { Packet } from './packets.ts';
import type { BasicTransport, BasicTransportSettings } from './transport-options.ts';

/** The delay between attempts to start a replacement. */
const restartBackoff = { minMs: 1_000, maxMs: 30_000 };

/** A packet that belongs to no link, so the node ignores it. */
const probe: Packet = { kind: 'close', from: 0, to: 0 };

interface Listening {
  readonly address: NodeAddress;
  readonly onPacket: (packet: Packet) => void;
}

export class RenewingCarrier {
  readonly #create: (context: TransportContext) => BasicTransport;
  readonly #context: TransportContext;
  readonly #settings: BasicTransportSettings;
  readonly #stopController = new AbortController();
  #carrier: Carrier;
  #listening: Listening | undefined;
  /** The time of the first failed send since the transport was created or has last worked. */
  #failingSinceMs: number | undefined;
  /** The last error, from the first replacement until the transport works again. */
  #lastingFailure: { readonly error: unknown } | undefined;
  #isRenewing = false;

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the transport lacks a method. */
  constructor(
    create: (context: TransportContext) => BasicTransport,
    context: TransportContext,
    settings: BasicTransportSettings,
  ) {
    this.#create = create;
    this.#context = context;
    this.#settings = settings;
    this.#carrier = this.#createCarrier(context);
  }

  get warnings(): readonly string[] {
    if (this.#lastingFailure === undefined) return [];
    return [`The transport can't send, and is being created again: ${messageOf(this.#lastingFailure.error)}`];
  }

  /** See {@link Carrier.start}. */
  async start(onPacket: (packet: Packet) => void, signal: AbortSignal): Promise<NodeAddress> {
    const receive = (packet: Packet): void => {
      this.#noteSuccess();
      onPacket(packet);
    };
    const address = await this.#carrier.start(receive, signal);
    this.#listening = { address, onPacket: receive };
    return address;
  }

  /** See {@link Carrier.stop}. */
  stop(untilMs: number): Promise<void> {
    this.#stopController.abort();
    return this.#carrier.stop(untilMs);
  }

  /** Sends a packet. It is lost if that fails, or if the transport is being replaced. */
  send(address: NodeAddress, packet: Packet): void {
    if (!this.#isRenewing) this.#carrier.send(address, packet);
  }

  /** See {@link Carrier.warn}. */
  warn(text: string, fields: Readonly<Record<string, unknown>>): void {
    this.#carrier.warn(text, fields);
  }

  #createCarrier(context: TransportContext): Carrier {
    const user = this.#create(context);
    requireMethods('transport', user, ['start', 'stop', 'send', 'receive', 'address']);
    return new Carrier(user, context, this.#settings, {
      succeeded: () => this.#noteSuccess(),
      failed: (error, to) => this.#noteFailure(error, to),
    });
  }

  #noteSuccess(): void {
    this.#failingSinceMs = this.#lastingFailure = undefined;
  }

  #noteFailure(error: unknown, to: string): void {
    if (this.#listening === undefined || this.#isRenewing) return;
    const nowMs = this.#context.runtime.monotonicMs();
    const { keepAliveMs, keepAliveMissesMax } = this.#settings;
    if (nowMs - (this.#failingSinceMs ??= nowMs) < keepAliveMs * keepAliveMissesMax) return;
    const { address } = this.#listening;
    if (to !== formatAddress(address)) return this.#carrier.send(address, probe);
    this.#lastingFailure = { error };
    void this.#renew(this.#listening);
  }

  /** Replaces the transport, until a replacement starts at the same address or the node stops. */
  async #renew({ address, onPacket }: Listening): Promise<void> {
    const { runtime, listen } = this.#context;
    const { signal } = this.#stopController;
    this.#isRenewing = true;
    this.warn('send() keeps failing, so the transport is created again', {
      err: this.#lastingFailure?.error,
    });
    for (let failures = 0; !signal.aborted; failures += 1) {
      await this.#carrier.stop(runtime.monotonicMs());
      if (failures > 0) await pause(runtime, backoffMs(restartBackoff, failures), signal);
      try {
        signal.throwIfAborted();
        // Peers know the port that the system has chosen for the first transport.
        const port = listen.port === 0 ? address.port : listen.port;
        this.#carrier = this.#createCarrier({ ...this.#context, listen: { ...listen, port } });
        requireSameAddress(await this.#carrier.start(onPacket, signal), address);
        break;
      } catch (error) {
        if (signal.aborted) return;
        this.#lastingFailure = { error };
        this.warn('failed to start again', { err: error });
      }
    }
    this.#failingSinceMs = undefined;
    this.#isRenewing = false;
  }
}

function requireSameAddress(found: NodeAddress, expected: NodeAddress): void {
  const [now, before] = [formatAddress(found), formatAddress(expected)];
  if (now === before) return;
  const why = `The transport has started again at ${now} instead of ${before}. Make it listen at the context's \`listen\`, or restart the node.`;
  throw new ActorError('ACTOR_BIND_FAILED', why);
}

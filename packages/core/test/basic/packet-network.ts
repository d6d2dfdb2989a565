// A simulated network for basic transports, which loses, duplicates, reorders and records packets.
import {
  basicTransport,
  type BasicTransport,
  type BasicTransportOptions,
  type Lane,
  type TransportContext,
} from '../../src/plugin/index.ts';
import { type ActorError, formatAddress, type Logger, silentLogger } from '../../src/index.ts';
import {
  type SimulatedRuntime,
  Simulation,
  transportContext,
  type TransportNode,
} from '../../src/testkit/index.ts';

export interface PacketFaults {
  lossRate?: number;
  duplicationRate?: number;
  jitterMs?: number;
  /** The share of packets that are delayed by up to 20 seconds. */
  lateRate?: number;
  isCut?: (from: string, to: string, packet: Uint8Array) => boolean;
}

export interface NodeOptions extends Omit<TransportNode, 'nodeId'> {
  readonly options?: BasicTransportOptions;
  /** Returns the methods that replace those of the working carrier. */
  readonly override?: (carrier: BasicTransport) => Partial<BasicTransport>;
}

export class PacketNetwork {
  readonly simulation: Simulation;
  readonly faults: PacketFaults;
  readonly sent: { readonly to: string; readonly packet: Uint8Array }[] = [];
  readonly #ends = new Map<string, { runtime: SimulatedRuntime; listener: (packet: Uint8Array) => void }>();
  readonly #random;
  #lastPort = 50_000;

  constructor(faults: PacketFaults = {}, seed = 1) {
    this.simulation = new Simulation({ seed });
    this.faults = faults;
    this.#random = this.simulation.random('packets');
  }

  readonly carrier = ({ listen, runtime }: TransportContext): BasicTransport => {
    const address = formatAddress({ host: listen.host, port: listen.port || (this.#lastPort += 1) });
    const end = { runtime: runtime as SimulatedRuntime, listener: (_: Uint8Array) => {} };
    return {
      start: () => {
        if (this.#ends.get(address)?.runtime.isDead === false) throw new Error(`${address} is in use`);
        this.#ends.set(address, end);
      },
      stop: () => this.#ends.get(address) === end && this.#ends.delete(address),
      send: (to, packet) => this.#transmit(address, to, packet),
      receive: (listener) => (end.listener = listener),
      address: () => address,
    };
  };

  deliver(to: string, packet: unknown): void {
    const end = this.#ends.get(to);
    end?.runtime.input(0, () => end.listener(packet as Uint8Array));
  }

  /** Creates a transport at `nodeId:1`, and records what it reports. */
  make(nodeId: string, { options = { authenticated: true }, override, ...node }: NodeOptions = {}) {
    const [links, warnings, frames]: [string[], string[], string[]] = [[], [], []];
    const failures: ActorError[] = [];
    const warn = (...args: readonly unknown[]): void =>
      void warnings.push(args.findLast((arg) => typeof arg === 'string') ?? '');
    const logger: Logger = { ...silentLogger, warn };
    const runtime = this.simulation.runtime(node.listen?.host || nodeId);
    const transport = basicTransport((context) => {
      const carrier = this.carrier(context);
      return { ...carrier, ...override?.(carrier) };
    }, options)(transportContext({ nodeId, listen: { host: nodeId, port: 1 }, ...node, runtime, logger }));
    transport.onLink((peer, up) => links.push(`${up ? '+' : '-'}${peer.nodeId}#${peer.incarnation}`));
    transport.receive((_, frame) => frames.push(new TextDecoder().decode(frame)));
    transport.onDialFailed?.((_, error) => failures.push(error));
    const send = (host: string, text: string, lane: Lane = 'user'): boolean =>
      transport.send({ host, port: 1 }, new TextEncoder().encode(text), lane);
    return { transport, runtime, links, warnings, frames, failures, send };
  }

  async start(nodeId: string, options?: NodeOptions) {
    const node = this.make(nodeId, options);
    await this.simulation.settle(node.transport.start());
    return node;
  }

  #transmit(from: string, to: string, packet: Uint8Array): void {
    const { lossRate = 0, duplicationRate = 0, jitterMs = 0, lateRate = 0, isCut } = this.faults;
    const random = this.#random;
    this.sent.push({ to, packet });
    if (isCut?.(from, to, packet) === true) return;
    for (let copies = random.chance(duplicationRate) ? 2 : 1; copies > 0; copies -= 1) {
      const delayMs = 0.2 + random.next() * (random.chance(lateRate) ? 20_000 : jitterMs);
      if (!random.chance(lossRate)) this.simulation.after(delayMs, () => this.deliver(to, packet));
    }
  }
}

// Simulated datagrams on virtual time. The link model decides which are lost, delayed, duplicated, reordered
// or partitioned.

import type { DatagramNetwork, DatagramPort } from '../runtime/datagram.ts';
import { ActorError } from '../errors.ts';
import { formatAddress, type NodeAddress } from '../runtime/node.ts';
import type { Unsubscribe } from '../runtime/startable.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { corrupted, type LinkModel } from './link-model.ts';
import type { SimulatedRuntime } from './simulated-runtime.ts';
import type { Simulation } from './simulation.ts';

/** The size limit of UDP over IPv4. Larger datagrams are dropped. */
const datagramMaxBytes = 65_507;

export interface SimulatedDatagramsOptions {
  /** The simulation that delivers the datagrams. */
  readonly simulation: Simulation;
  /**
   * The link model. Pass the model of a {@link FaultNetwork} to make its partitions apply to datagrams too.
   */
  readonly model: LinkModel;
}

const datagramsOptions = new OptionTable<SimulatedDatagramsOptions>({
  simulation: { rule: rules.object, required: true },
  model: { rule: rules.object, required: true },
});

/**
 * A simulated UDP network.
 *
 * @example
 * const datagrams = new SimulatedDatagrams({ simulation, model: network.model });
 * const port = await datagrams.of(simulation.runtime('a')).bind({ host: 'a', port: 0 });
 */
export class SimulatedDatagrams {
  readonly #options: SimulatedDatagramsOptions;
  readonly #ports = new Map<string, SimulatedPort>();
  #nextPort = 1;

  constructor(options: SimulatedDatagramsOptions) {
    this.#options = datagramsOptions.read(options);
  }

  /** Returns the datagram network for one simulated process. */
  of(runtime: SimulatedRuntime): DatagramNetwork {
    return { bind: (listen) => Promise.resolve().then(() => this.#bind(runtime, listen)) };
  }

  #bind(runtime: SimulatedRuntime, listen: NodeAddress): DatagramPort {
    const address = listen.port === 0 ? { ...listen, port: this.#findFreePort(listen.host) } : listen;
    const key = formatAddress(address);
    if (this.#ports.get(key)?.isOpen === true) {
      throw new ActorError('ACTOR_BIND_FAILED', `The datagram address ${key} is already in use.`, {
        details: { address: key },
      });
    }
    const port = new SimulatedPort(runtime, address, (to, bytes) => this.#transmit(port, to, bytes));
    this.#ports.set(key, port);
    return port;
  }

  #findFreePort(host: string): number {
    while (this.#ports.get(formatAddress({ host, port: this.#nextPort }))?.isOpen === true)
      this.#nextPort += 1;
    return this.#nextPort;
  }

  #transmit(from: SimulatedPort, to: NodeAddress, bytes: Uint8Array): void {
    const port = this.#ports.get(formatAddress(to));
    if (port === undefined || bytes.length > datagramMaxBytes) return;
    const { model, simulation } = this.#options;
    const ends = { from: from.runtime.node, to: port.runtime.node };
    const { arrivals } = model.fate({ ...ends, bytes: bytes.length, nowMs: simulation.nowMs });
    for (const { delayMs, corruptAt } of arrivals) {
      const arrived = corruptAt === undefined ? new Uint8Array(bytes) : corrupted(bytes, corruptAt);
      port.runtime.input(Math.max(delayMs, 0.001), () => port.deliver(from.address(), arrived));
    }
  }
}

class SimulatedPort implements DatagramPort {
  readonly runtime: SimulatedRuntime;
  readonly #address: NodeAddress;
  readonly #transmit: (to: NodeAddress, bytes: Uint8Array) => void;
  readonly #listeners = new Set<(from: NodeAddress, bytes: Uint8Array) => void>();
  #isClosed = false;

  constructor(
    runtime: SimulatedRuntime,
    address: NodeAddress,
    transmit: (to: NodeAddress, bytes: Uint8Array) => void,
  ) {
    this.runtime = runtime;
    this.#address = address;
    this.#transmit = transmit;
  }

  /** False once the port is closed or its process is killed. */
  get isOpen(): boolean {
    return !this.#isClosed && !this.runtime.isDead;
  }

  address(): NodeAddress {
    return this.#address;
  }

  send(to: NodeAddress, bytes: Uint8Array): void {
    if (this.isOpen) this.#transmit(to, bytes);
  }

  receive(listener: (from: NodeAddress, bytes: Uint8Array) => void): Unsubscribe {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return Promise.resolve();
  }

  deliver(from: NodeAddress, bytes: Uint8Array): void {
    if (this.#isClosed) return;
    for (const listener of [...this.#listeners]) listener(from, bytes);
  }
}

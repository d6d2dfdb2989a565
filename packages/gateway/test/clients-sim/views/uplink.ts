// A client of the simulated gateways, with tokens that expire every few seconds, and what the model knows about its
// sockets.
import { type Client, type ClientSocketClass, connect } from '@actor/client';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { SimulatedGateway, SimulatedSocket } from '../../internet.ts';
import type { Shared } from './shared.ts';

const sessionOf = ({ down }: SimulatedSocket): string | undefined =>
  /^\{"welcome":"([^"]+)"/.exec(down[0] ?? '')?.[1];

export class Uplink {
  readonly client: Client;
  readonly #shared: Shared;
  readonly #wires: SimulatedSocket[] = [];
  #onlineFromMs = 0;

  /** @param onDial - Called before each attempt to connect. */
  constructor(shared: Shared, runtime: SimulatedRuntime, user: string, onDial = (): void => {}) {
    const { simulation, internet } = (this.#shared = shared);
    const token = (): string => `${user}:${Math.round(simulation.nowMs + 4_000 + 10_000 * runtime.random())}`;
    const dial = (): SimulatedSocket => {
      onDial();
      const wire = internet.dial(runtime);
      this.#wires.push(wire);
      if (simulation.nowMs < this.#onlineFromMs) wire.cut();
      return wire;
    };
    const WebSocket = function () {
      return dial().socket;
    } as unknown as ClientSocketClass;
    this.client = connect({ url: 'http://shop.test', token, runtime, WebSocket, onError: () => {} });
  }

  /** The gateway that has the newest session. The socket may lead to another one, which only relays. */
  get gateway(): SimulatedGateway | undefined {
    const sessions = this.#wires.map(sessionOf);
    return this.#wires[sessions.indexOf(sessions.findLast(Boolean))]?.gateway;
  }

  /** Drops the connection, and lets every attempt to connect fail for a while. */
  goOffline(forMs: number): void {
    this.#shared.findings.count('page offline');
    this.#onlineFromMs = this.#shared.simulation.nowMs + forMs;
    for (const wire of this.#wires) if (wire.isOpen) wire.cut();
  }
}

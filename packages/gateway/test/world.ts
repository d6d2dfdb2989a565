// A test fixture of nodes, gateways and clients in virtual time. The single room actor runs on the first
// node.
import { type ClientOptions, connect } from '@actor/client';
import { ClusterManager } from '@actor/cluster';
import { type Credentials, silentLogger, type User } from '@actor/core';
import { FaultNetwork, type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import type { Access, GatewayOptions } from '../src/index.ts';
import { Internet, SimulatedGateway, type SimulatedSocket } from './internet.ts';
import { createRoomControls, exposed, prices, Room, createRoom } from './room.ts';

type Frame = Readonly<Record<string, unknown>>;

export class World {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly internet: Internet;
  readonly nodes = new Map<string, ClusterManager>();
  readonly runtimes = new Map<string, SimulatedRuntime>();
  readonly controls = createRoomControls(
    (ms) => new Promise((resolve) => this.simulation.after(ms, resolve)),
  );
  readonly log: string[] = [];
  /** The errors that all clients have passed to `onError`. */
  readonly errors: unknown[] = [];
  /** The subjects whose tokens are rejected. A token is `<subject>` or `<subject>:<expiresAtMs>`. */
  readonly revoked = new Set<string>();
  authenticate = ({ token, cookies }: Credentials): User | undefined | Promise<User | undefined> => {
    const [subject = '', expiry] = (token ?? cookies['token'] ?? '').split(':');
    if (subject === '' || this.revoked.has(subject)) return undefined;
    return { subject, expiresAtMs: expiry === undefined ? undefined : Number(expiry) };
  };
  allows = ({ key }: Access): unknown => key !== 'private';
  readonly #fabric = memoryFabric();
  readonly #options: Partial<GatewayOptions>;
  #clients = 0;

  constructor(options: Partial<GatewayOptions> = {}, seed = 1) {
    this.#options = options;
    this.simulation = new Simulation({ seed });
    this.network = new FaultNetwork({ seed, conditions: { delayMinMs: 0.2, delayMeanMs: 0.5 } });
    this.internet = new Internet(this.simulation);
  }

  static async of(names = 'a', options: Partial<GatewayOptions> = {}, seed = 1): Promise<World> {
    const world = new World(options, seed);
    for (const name of names) await world.start(name);
    await world.pass(1_000);
    return world;
  }

  async start(name: string): Promise<void> {
    const note = (_: object, text: string): void => void this.log.push(text);
    const logger = { ...silentLogger, warn: note, error: note, child: () => logger } as never;
    this.simulation.kill(name);
    const runtime = this.simulation.runtime(name);
    this.runtimes.set(name, runtime);
    const cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: name,
      host: `${name}.test`,
      port: 1,
      joinAddresses: ['a.test:1'],
      logger,
      transport: this.network.wrap(memory({ fabric: this.#fabric })),
      runtime,
    });
    this.nodes.set(name, cluster);
    const web = new SimulatedGateway(name, {
      authenticate: (given) => this.authenticate(given),
      ...this.#options,
    });
    this.internet.gateways.set(name, web);
    const room = cluster.ref(Room, 'memory://a.test:1/room');
    const to = async (access: Access): Promise<unknown> => (await this.allows(access)) === true && room;
    web.exposures.add(Room, { messages: exposed, to });
    web.exposures.add(prices, { allow: (access: Access) => this.allows(access) });
    if (name === 'a') cluster.registerActor(createRoom(this.controls), { name: 'room' });
    await this.settle(Promise.all([cluster.open(web), cluster.start()]));
  }

  node(name: string): ClusterManager {
    return this.nodes.get(name) as ClusterManager;
  }

  service(name = 'a') {
    return (this.internet.gateways.get(name) as SimulatedGateway).service;
  }

  /** The most recent connection. */
  get wire(): SimulatedSocket {
    return this.internet.wires.at(-1) as SimulatedSocket;
  }

  /** The number of different sessions to which clients were welcomed. */
  get sessionCount(): number {
    const frames = this.internet.wires.flatMap(({ down }) => down.map((text) => JSON.parse(text) as Frame));
    return new Set(frames.flatMap((frame) => frame['welcome'] ?? [])).size;
  }

  get texts(): string[] {
    return this.controls.lines.map(({ text }) => text);
  }

  client(options: Partial<ClientOptions> = {}, headers?: () => Record<string, string>) {
    const runtime = this.simulation.runtime(`client-${(this.#clients += 1)}`);
    const client = connect({
      url: 'http://shop.test/actors',
      token: 'ada',
      runtime,
      WebSocket: this.internet.socketClass(runtime, headers),
      onError: (error) => this.errors.push(error),
      ...options,
    });
    return { client, runtime, lobby: client.ref<typeof Room>('room', 'lobby') };
  }

  /** Connects a raw client, through which the test sends frames directly. */
  async raw(hello: Frame | undefined = { hello: 1, token: 'eve' }) {
    const wire = this.internet.dial(this.simulation.runtime(`client-${(this.#clients += 1)}`));
    const frames = (kind?: string): Frame[] =>
      wire.down
        .map((text) => JSON.parse(text) as Frame)
        .filter((frame) => kind === undefined || kind in frame);
    const say = async (...all: readonly (Frame | string)[]): Promise<void> => {
      for (const frame of all) wire.socket.send(typeof frame === 'string' ? frame : JSON.stringify(frame));
      await this.pass(100);
    };
    await say(...(Object.keys(hello).length === 0 ? [] : [hello]));
    return { wire, frames, say, session: frames('welcome')[0]?.['welcome'] as string };
  }

  crash(name: string): void {
    this.simulation.kill(name);
    this.#fabric.crash({ host: `${name}.test`, port: 1 });
    this.internet.reset();
  }

  pass(ms: number): Promise<void> {
    return this.simulation.advance(ms);
  }

  settle<T>(promise: Promise<T>): Promise<T> {
    return this.simulation.settle(promise);
  }

  failure(promise: Promise<unknown>): Promise<unknown> {
    return this.settle(
      promise.then(
        () => Promise.reject(new Error('Expected the promise to reject, but it resolved.')),
        (error: unknown) => error,
      ),
    );
  }
}

/** Consumes a stream in the background, and returns an object that collects its values and its error. */
export function collectStream<T>(stream: AsyncIterable<T>) {
  const read: { values: T[]; error?: unknown; hasEnded: boolean } = { values: [], hasEnded: false };
  void (async () => {
    for await (const value of stream) read.values.push(value);
  })()
    .catch((error: unknown) => (read.error = error))
    .finally(() => (read.hasEnded = true));
  return read;
}

export const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at));

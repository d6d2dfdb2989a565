// Tests of how `DatagramLinks` uses its UDP socket.
import { silentLogger, type Logger, type NodeAddress } from '@actor/core';
import { pluginHost, type DatagramNetwork, type PluginHost } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { expect, test } from 'vitest';
import { DatagramLinks } from '../src/udp/datagram-links.ts';
import { Keyring } from '../src/index.ts';

/** A host with a fake UDP socket that the test can inspect. */
class Machine {
  readonly bound: NodeAddress[] = [];
  /** The datagrams that were sent. */
  readonly sent: Uint8Array[] = [];
  /** The messages that were received. */
  readonly heard: Uint8Array[] = [];
  receive: (from: NodeAddress, bytes: Uint8Array) => void = () => {};
  readonly renewed: string[] = [];
  readonly warnings: unknown[] = [];
  fail: (error: Error, to?: NodeAddress) => void = () => {};
  readonly host: PluginHost;

  constructor(listen: NodeAddress, nodeId = 'a', simulation = new Simulation()) {
    const datagrams: DatagramNetwork = {
      bind: (address) => {
        this.bound.push(address);
        return Promise.resolve({
          address: () => address,
          send: (_, bytes) => this.sent.push(bytes),
          receive: (listener) => {
            this.receive = listener;
            return () => {};
          },
          close: () => Promise.resolve(),
          renew: (host) => this.renewed.push(host),
          onError: (listener) => {
            this.fail = listener;
            return () => {};
          },
        });
      },
    };
    const warn: Logger['warn'] = (fields: unknown) => void this.warnings.push(fields);
    this.host = pluginHost({
      nodeId,
      clusterName: 'sockets',
      incarnation: 1,
      listen,
      datagrams,
      transport: memory({ fabric: memoryFabric() }),
      runtime: simulation.runtime(nodeId),
      logger: { ...silentLogger, warn },
    });
  }

  async start(advertised?: NodeAddress): Promise<DatagramLinks> {
    await this.host.start();
    const { context } = this.host;
    const address = advertised ?? context.addresses.own();
    const links = new DatagramLinks(
      { ...context, address, metadata: {}, addresses: { ...context.addresses, own: () => address } },
      ...([new Keyring('a secret of all these nodes'), 1_400, 4_096] as const),
    );
    await links.start(
      (_, message) => this.heard.push(message),
      () => {},
    );
    return links;
  }
}

const peer = { nodeId: 'b', incarnation: 1, address: { host: 'node-b', port: 7 } };

test("UDP binds the transport's listen port, not the advertised port", async () => {
  const machine = new Machine({ host: '10.0.0.1', port: 8_000 });
  await machine.start({ host: 'outside', port: 7_000 });
  expect(machine.bound).toEqual([{ host: '10.0.0.1', port: 8_000 }]);
});

test('if the transport listens on an ephemeral port, UDP binds the same port', async () => {
  const machine = new Machine({ host: '10.0.0.1', port: 0 });
  await machine.start();
  expect(machine.bound).toEqual([machine.host.address()]);
});

test('each distinct UDP send error is logged once', async () => {
  const machine = new Machine({ host: '10.0.0.1', port: 8_000 });
  await machine.start();
  const unreachable = Object.assign(new Error('send ENETUNREACH'), { code: 'ENETUNREACH' });
  const refused = Object.assign(new Error('send EPERM'), { code: 'EPERM' });
  for (const error of [unreachable, refused, unreachable, refused]) machine.fail(error, peer.address);
  expect(machine.warnings).toEqual([
    { err: unreachable, to: 'node-b:7' },
    { err: refused, to: 'node-b:7' },
  ]);
});

test("a peer's host name is resolved once per incarnation, not for each datagram", async () => {
  const machine = new Machine({ host: '10.0.0.1', port: 8_000 });
  const links = await machine.start();
  for (const incarnation of [1, 1, 2, 2]) links.send({ ...peer, incarnation }, Uint8Array.of(1));
  expect(machine.renewed).toEqual(['node-b', 'node-b']);
});

test('a node that is rolled back to a VM image does not have its new datagrams rejected as replays', async () => {
  const simulation = new Simulation();
  const b = new Machine({ host: 'b', port: 1 }, 'b');
  await b.start();
  const receiver = { nodeId: 'b', incarnation: 1, address: b.host.address() };
  // Run the same incarnation twice, the second time from its initial state.
  for (const count of [5_000, 1]) {
    const a = new Machine({ host: 'a', port: 1 }, 'a', simulation);
    const links = await a.start();
    for (let number = 0; number < count; number += 1) links.send(receiver, Uint8Array.of(1));
    for (const datagram of a.sent) b.receive(a.host.address(), datagram);
    simulation.kill('a');
    await simulation.advance(60_000);
  }
  expect(b.heard).toHaveLength(5_001);
});

// A `basicTransport()` over simulated datagrams, which loses, duplicates, reorders and replays packets during
// the whole run. Partitions cut its packets too, so that its own timeouts and handshakes take part.

import { formatAddress, parseAddress } from '@actor/core';
import { basicTransport, type DatagramPort, type TransportFactory } from '@actor/core/plugin';
import {
  FaultNetwork,
  SimulatedDatagrams,
  type SimulatedRuntime,
  type Simulation,
} from '@actor/core/testkit';

/** @param network - the network whose partitions apply */
export function lossyTransport(simulation: Simulation, network: FaultNetwork): TransportFactory {
  const random = simulation.random('packets');
  const { model } = new FaultNetwork({
    seed: random.below(2 ** 31),
    conditions: { delayMinMs: 0.05, delayMeanMs: random.pick([0.1, 1]) },
    hostile: {
      lossRate: random.pick([0, 0.005, 0.02]),
      duplicationRate: 0.05,
      reorderRate: 0.05,
      replayRate: 0.01,
    },
  });
  const datagrams = new SimulatedDatagrams({ simulation, model });
  const nodeIdByAddress = new Map<string, string>();
  return basicTransport(
    ({ listen, nodeId, runtime }) => {
      let port: DatagramPort | undefined;
      let listener: ((packet: Uint8Array) => void) | undefined;
      return {
        async start() {
          port = await datagrams.of(runtime as SimulatedRuntime).bind(listen);
          port.receive((_, packet) => listener?.(packet));
          nodeIdByAddress.set(formatAddress(listen), nodeId);
        },
        stop: () => port?.close(),
        send(to, packet) {
          if (!network.model.isCut(nodeId, nodeIdByAddress.get(to) ?? nodeId))
            port?.send(parseAddress(to), packet);
        },
        receive: (given) => (listener = given),
        address: () => formatAddress(listen),
      };
    },
    {
      // A workload's actor addresses then are the same with either transport.
      kind: 'memory',
      authenticated: true,
      packetMaxBytes: random.pick([1_200, 8_192]),
      keepAliveMissesMax: random.pick([3, 15]),
    },
  );
}

// A fault-injecting network around any transport: partitions, delays and resets, plus loss, duplication,
// reordering and corruption for code that must tolerate those. All wrapped transports share one network, so
// one call cuts both ends of a link at the same instant. Time comes only from each transport's own runtime.

import type { Overrides } from '../options/partial-options.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { formatAddress, type NodeAddress, type NodeId } from '../runtime/node.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { TransportFactory } from '../plugin/transport.ts';
import { FaultTransport } from './fault-transport.ts';
import { type LinkConditions, LinkModel, type LinkPattern } from './link-model.ts';
import { RandomStream } from './random-stream.ts';

export interface FaultNetworkOptions {
  /** The random seed. The same seed and the same frames produce the same faults. */
  readonly seed: number;
  /**
   * Faults within the transport contract: frames are delayed but stay in order, and are lost only when their
   * link goes down.
   * @defaultValue none
   */
  readonly conditions?:
    | Overrides<Pick<LinkConditions, 'delayMinMs' | 'delayMeanMs' | 'bandwidthBytesPerMs' | 'resetRate'>>
    | undefined;
  /**
   * Faults that violate the transport contract: frames are lost, duplicated, replayed, reordered or corrupted
   * while their link stays up. Use them only for code that claims to tolerate this.
   * @defaultValue none
   */
  readonly hostile?:
    | Overrides<
        Pick<LinkConditions, 'lossRate' | 'duplicationRate' | 'replayRate' | 'reorderRate' | 'corruptionRate'>
      >
    | undefined;
  /**
   * How long a link stays up after a partition has cut it, in milliseconds. Frames are lost from the start of
   * the partition. With `Infinity`, links are reset only when the partition ends.
   * @defaultValue 0
   */
  readonly noticeMs?: number | undefined;
  /**
   * How long a dial across a partition takes to fail, in milliseconds.
   * @defaultValue 1
   */
  readonly dialFailMs?: number | undefined;
}

const nonNegativeOptionRow = { rule: rules.amount };

/**
 * The validation rules for both the `conditions` and the `hostile` option. They share one table, so that a
 * test can pass the same object as both.
 */
const conditionOptions = new OptionTable<Overrides<LinkConditions>, keyof LinkConditions>({
  delayMinMs: nonNegativeOptionRow,
  delayMeanMs: nonNegativeOptionRow,
  bandwidthBytesPerMs: nonNegativeOptionRow,
  resetRate: nonNegativeOptionRow,
  lossRate: nonNegativeOptionRow,
  duplicationRate: nonNegativeOptionRow,
  replayRate: nonNegativeOptionRow,
  reorderRate: nonNegativeOptionRow,
  corruptionRate: nonNegativeOptionRow,
});

const networkOptions = new OptionTable<FaultNetworkOptions>({
  seed: { rule: rules.finite, required: true },
  conditions: { rule: conditionOptions.rule, default: {} },
  hostile: { rule: conditionOptions.rule, default: {} },
  noticeMs: { ...nonNegativeOptionRow, default: 0 },
  dialFailMs: { ...nonNegativeOptionRow, default: 1 },
});

const flipFlopOptions = new OptionTable<{
  /** How long the partition stays on or off, in milliseconds. */
  periodMs: number;
  /** The runtime or simulation that measures the period. */
  clock: Pick<Runtime, 'after'>;
}>(
  {
    periodMs: { ...nonNegativeOptionRow, required: true },
    clock: { rule: rules.has('after'), required: true },
  },
  { others: 'any', takesNull: true },
);

/** Ends a fault. Other active faults are not affected. */
export type Mend = () => void;

/**
 * Injects network faults between the transports that it wraps.
 *
 * @example
 * const network = new FaultNetwork({ seed: 7 });
 * const transport = network.wrap(memory({ fabric: memoryFabric() }));
 * const endPartition = network.partition(['a'], ['b', 'c']);
 */
export class FaultNetwork {
  readonly model: LinkModel;
  readonly noticeMs: number;
  readonly dialFailMs: number;
  readonly #random: RandomStream;
  readonly #transports = new Set<FaultTransport>();
  readonly #nodeIdByAddress = new Map<string, NodeId>();

  constructor(options: FaultNetworkOptions) {
    const { seed, conditions, hostile, noticeMs, dialFailMs } = networkOptions.read(options);
    const root = new RandomStream(seed);
    this.#random = root.fork('network');
    this.model = new LinkModel(root.fork('links'), { ...conditions, ...hostile });
    this.noticeMs = noticeMs;
    this.dialFailMs = dialFailMs;
  }

  /**
   * Returns a factory whose transports use this network. Peers that are not wrapped are reached without
   * faults.
   */
  wrap(factory: TransportFactory): TransportFactory {
    return (context) => {
      const transport = new FaultTransport(factory(context), context, this);
      this.#transports.add(transport);
      return transport;
    };
  }

  /** Separates the groups from each other. A node that is in no group can still reach every node. */
  partition(...groups: readonly (readonly NodeId[])[]): Mend {
    const group = new Map(groups.flatMap((nodes, index) => nodes.map((nodeId) => [nodeId, index] as const)));
    return this.#cutLinks((from, to) => {
      const [a, b] = [group.get(from), group.get(to)];
      return a !== undefined && b !== undefined && a !== b;
    });
  }

  /** Cuts all traffic to and from the node. */
  isolate(nodeId: NodeId): Mend {
    return this.#cutLinks((from, to) => from === nodeId || to === nodeId);
  }

  /**
   * Drops frames from the nodes in `from` to the nodes in `to`. The reverse direction works as long as its
   * links stay up.
   */
  oneWay(from: readonly NodeId[], to: readonly NodeId[]): Mend {
    return this.#cutLinks((a, b) => from.includes(a) && to.includes(b));
  }

  /**
   * Partitions the nodes into two random halves. Returns both sides and the function that ends the partition.
   */
  halves(nodes: readonly NodeId[]): { readonly sides: readonly (readonly NodeId[])[]; readonly mend: Mend } {
    const shuffled = this.#random.shuffle(nodes);
    const middle = Math.ceil(shuffled.length / 2);
    const sides = [shuffled.slice(0, middle), shuffled.slice(middle)];
    return { sides, mend: this.partition(...sides) };
  }

  /** Partitions the nodes into two random sides that can both still reach one bridge node. */
  bridge(nodes: readonly NodeId[]): {
    readonly bridge: NodeId;
    readonly sides: readonly (readonly NodeId[])[];
    readonly mend: Mend;
  } {
    const [bridge = '', ...rest] = this.#random.shuffle(nodes);
    return { bridge, ...this.halves(rest) };
  }

  /**
   * Turns a partition on and off every `periodMs` until the returned function is called. `clock` may be a
   * simulation.
   */
  flipFlop(
    groups: readonly (readonly NodeId[])[],
    options: { readonly periodMs: number; readonly clock: Pick<Runtime, 'after'> },
  ): Mend {
    flipFlopOptions.check(options);
    let mend: Mend | undefined;
    let isStopped = false;
    const flip = (): void => {
      if (isStopped) return;
      if (mend === undefined) mend = this.partition(...groups);
      else {
        mend();
        mend = undefined;
      }
      timer = options.clock.after(options.periodMs, flip);
    };
    let timer = options.clock.after(0, flip);
    return () => {
      isStopped = true;
      timer.cancel();
      mend?.();
    };
  }

  /** Ends all partitions. Link conditions such as delays stay in effect. */
  heal(): void {
    this.model.heal();
    this.#notifyCutsChanged();
  }

  /** Takes the link between two nodes down and up again, dropping the frames in flight. */
  reset(a: NodeId, b: NodeId): void {
    for (const transport of this.#transports) {
      if (transport.nodeId === a) transport.reset(b);
      if (transport.nodeId === b) transport.reset(a);
    }
  }

  /** Delays every frame by `delayMinMs` plus an exponentially distributed time with mean `delayMeanMs`. */
  setDelay(
    delay: { readonly delayMinMs?: number | undefined; readonly delayMeanMs?: number | undefined },
    pattern?: LinkPattern,
  ): void {
    this.model.set({ delayMinMs: delay.delayMinMs ?? 0, delayMeanMs: delay.delayMeanMs ?? 0 }, pattern);
  }

  /** Drops frames at the given rate while their link stays up, which violates the transport contract. */
  setLoss(lossRate: number, pattern?: LinkPattern): void {
    this.model.set({ lossRate }, pattern);
  }

  /** Sets conditions for all links, or for those that match the pattern. */
  set(conditions: Overrides<LinkConditions>, pattern?: LinkPattern): void {
    this.model.set(conditions, pattern);
  }

  /** Holds back frames to these nodes for `forMs` on each node's own clock. No frame is lost or reordered. */
  clog(to: readonly NodeId[], forMs: number): void {
    for (const transport of this.#transports) {
      if (to.includes(transport.nodeId)) transport.clog(forMs);
    }
  }

  /** Returns the id of the node that most recently started at the address. */
  nodeAt(address: NodeAddress): NodeId | undefined {
    return this.#nodeIdByAddress.get(formatAddress(address));
  }

  /** @internal */
  started(transport: FaultTransport): void {
    this.model.restarted(transport.nodeId);
    this.#nodeIdByAddress.set(formatAddress(transport.address()), transport.nodeId);
  }

  /** @internal */
  stopped(transport: FaultTransport): void {
    this.#transports.delete(transport);
  }

  #cutLinks(blocks: (from: NodeId, to: NodeId) => boolean): Mend {
    const mend = this.model.cut(blocks);
    this.#notifyCutsChanged();
    return () => {
      mend();
      this.#notifyCutsChanged();
    };
  }

  #notifyCutsChanged(): void {
    for (const transport of this.#transports) transport.handlePartitionChange();
  }
}

/** A transport factory together with the fault network that its transports use. */
export type FaultyTransportFactory = TransportFactory & { readonly network: FaultNetwork };

/**
 * Wraps a transport factory in a network that can inject faults. Use the result for all nodes, or
 * `network.wrap` for other factories.
 *
 * @example
 * const transport = faultNetwork(memory({ fabric }), { seed: 7, conditions: { delayMeanMs: 2 } });
 * // … nodes a, b and c with this transport …
 * transport.network.partition(['a'], ['b', 'c']);
 */
export function faultNetwork(
  transport: TransportFactory,
  options: FaultNetworkOptions,
): FaultyTransportFactory {
  const network = new FaultNetwork(options);
  return Object.assign(network.wrap(transport), { network });
}

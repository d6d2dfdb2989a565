// The options of memory(), their defaults and their checks.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { MemoryFabric } from './fabric.ts';

export interface MemoryOptions {
  /**
   * The network that the transports share. Transports with different fabrics can't reach each other.
   * @defaultValue a fabric of its own, which nobody else is on
   */
  readonly fabric?: MemoryFabric | undefined;
  /**
   * The largest frame, in bytes.
   * @defaultValue 67_108_864 (64 MiB), as the TCP transport's
   */
  readonly frameMaxBytes?: number | undefined;
  /**
   * Bytes that may wait for one peer on one lane; beyond that `send` returns false. A frame counts 64 more than its
   * bytes; an empty lane takes one of any size up to `frameMaxBytes`.
   * @defaultValue 16_777_216 (16 MiB)
   */
  readonly queueMaxBytes?: number | undefined;
}

export const memoryOptions: OptionTable<MemoryOptions, 'fabric'> = new OptionTable(
  {
    fabric: {
      rule: rules.that((value) => value instanceof MemoryFabric, 'made by memoryFabric()'),
      change: { never: 'nodes on different fabrics can’t reach each other' },
    },
    frameMaxBytes: {
      rule: rules.whole(1),
      default: 64 * 1024 ** 2,
      change: { restart: 'the other nodes are told it when they connect' },
    },
    queueMaxBytes: {
      rule: rules.whole(1),
      default: 16 * 1024 ** 2,
      change: { restart: 'the queues are made with it' },
    },
  },
  // Tests hand on the options of their whole node.
  { under: 'transport', others: 'any' },
);

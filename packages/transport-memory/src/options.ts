// The options of memory(), with their defaults and validation.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import { MemoryFabric } from './fabric.ts';

export interface MemoryOptions {
  /**
   * The in-memory network that the transports share, from `memoryFabric()`. Transports on different fabrics
   * can't reach each other.
   * @defaultValue a new fabric, shared only by the transports of this factory
   */
  readonly fabric?: MemoryFabric | undefined;
  /**
   * The maximum frame size, in bytes. For a larger frame, `send` throws ACTOR_FRAME_TOO_LARGE.
   * @defaultValue 67_108_864 (64 MiB), the same as for the TCP transport
   */
  readonly frameMaxBytes?: number | undefined;
  /**
   * The maximum number of bytes queued per peer and lane. When the queue is full, `send` returns false. Each
   * frame counts as its size plus 64 bytes, and an empty lane accepts one frame of any size up to
   * `frameMaxBytes`.
   * @defaultValue 16_777_216 (16 MiB)
   */
  readonly queueMaxBytes?: number | undefined;
}

export const memoryOptions: OptionTable<MemoryOptions, 'fabric'> = new OptionTable(
  {
    fabric: {
      rule: rules.that((value) => value instanceof MemoryFabric, 'a fabric created by memoryFabric()'),
      change: { never: 'nodes on different fabrics can’t reach each other' },
    },
    frameMaxBytes: {
      rule: rules.whole(1),
      default: 64 * 1024 ** 2,
      change: { restart: 'peers receive this limit when they connect' },
    },
    queueMaxBytes: {
      rule: rules.whole(1),
      default: 16 * 1024 ** 2,
      change: { restart: 'the queues are created with this limit' },
    },
  },
  // Unknown options are allowed, because tests pass the options of their whole node.
  { under: 'transport', others: 'any' },
);

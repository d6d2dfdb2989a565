// The factory: options in, transport out. See memory-transport.ts for what it does.

import { type TransportContext, type TransportFactory } from '@actor/core/plugin';
import { memoryFabric } from './fabric.ts';
import { MemoryTransport } from './memory-transport.ts';
import { type MemoryOptions, memoryOptions } from './options.ts';

/**
 * A transport inside one process: ordered, bounded, faultless. It carries bytes, so what can't be encoded fails in a unit
 * test as it would between machines.
 *
 * @example
 * ```ts
 * import { memory, memoryFabric } from '@actor/transport-memory';
 *
 * // What the nodes of one cluster have in common.
 * export const transport = memory({ fabric: memoryFabric() });
 * ```
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when an option is wrong.
 */
export function memory(options: MemoryOptions = {}): TransportFactory {
  const { fabric = memoryFabric(), frameMaxBytes, queueMaxBytes } = memoryOptions.read(options);
  return (context: TransportContext) =>
    new MemoryTransport(context, { fabric, frameMaxBytes, queueMaxBytes });
}

// Gives a cluster node access to the protocol aliases of its system, without a public method.

import { Cell } from '../cell/cell.ts';
import type { ActorRef } from '../contract/ref.ts';
import { RefHandle } from '../ref/ref-handle.ts';

/** Makes an actor reachable under the name of its protocol. `ref` must be the result of `ActorSystem.spawn`. */
export function addProtocolAlias(ref: ActorRef): void {
  const cell = RefHandle.recipientOf(ref);
  if (cell instanceof Cell) cell.kernel.aliases.add(cell.protocol.name, cell);
}

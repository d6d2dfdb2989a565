// Gives a cluster node access to the protocol aliases of its system, without a public method.

import type { Cell } from '../cell/cell.ts';
import type { ActorRef } from '../contract/ref.ts';
import { RefHandle } from '../ref/ref-handle.ts';

// `instanceof` would import `Cell`, and add parts of it to the bundle of every application that uses a plugin.
const isCell = (recipient: unknown): recipient is Cell => 'isStoppingOrStopped' in Object(recipient);

/** Makes an actor reachable under the name of its protocol. `ref` must be the result of `ActorSystem.spawn`. */
export function addProtocolAlias(ref: ActorRef): void {
  const cell = RefHandle.recipientOf(ref);
  if (isCell(cell)) cell.kernel.aliases.add(cell.protocol.name, cell);
}

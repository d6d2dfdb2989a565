// Lets one node at a time build an index in a store that all nodes share. The nodes ask the owner of one fixed
// entity id, which keeps the claims in memory. A lost claim only costs duplicate work, because each row is fenced.

import type { NodeId } from '@actor/core';

/** A builder renews its claim with each step. Another node continues the build after this long without one. */
const claimMs = 10_000;

export class BuildClaims {
  readonly #claimsByDefinition = new Map<string, { readonly nodeId: NodeId; readonly untilMs: number }>();

  /**
   * Grants or renews a node's claim, and returns false if another node has it.
   * @param definition - identifies the index definition, because each application version builds its own rows
   */
  claim(definition: string, nodeId: NodeId, nowMs: number): boolean {
    const claims = this.#claimsByDefinition;
    for (const [name, { untilMs }] of claims) if (untilMs <= nowMs) claims.delete(name);
    if ((claims.get(definition)?.nodeId ?? nodeId) !== nodeId) return false;
    claims.set(definition, { nodeId, untilMs: nowMs + claimMs });
    return true;
  }
}

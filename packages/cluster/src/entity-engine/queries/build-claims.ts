// Lets one node at a time build an index in a store that all nodes share. A node claims the build from the owner of
// one fixed entity id, which keeps the claims in memory. If a claim is lost, two nodes may build at once. That is
// safe, because the store rejects a row whose state has changed since it was read.

import type { NodeId } from '@actor/core';

/** How long a claim lasts. The builder renews it with each step, so another node takes over only if the builder stops. */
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

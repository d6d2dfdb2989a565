// Checks the `actor-owner` header of the first document against the nodes that really loaded and ran it.
import type { SimulatedGateway } from '../../internet.ts';
import { documentIds } from './contract.ts';
import type { Findings } from './findings.ts';

export class OwnerModel {
  /** For each gateway, returns the node to which it would send a message now. */
  readonly routes = new Map<SimulatedGateway, () => Promise<string | undefined>>();
  /** The node that runs the `block` handler, after the faults have ended. */
  blockedOn: string | undefined;
  readonly #loaders = new Set<string>();
  readonly #findings: Findings;
  readonly #hasRaft: boolean;

  constructor(findings: Findings, hasRaft: boolean) {
    this.#findings = findings;
    this.#hasRaft = hasRaft;
  }

  onLoad(key: string, nodeId: string): void {
    if (key === `document/${documentIds[0]}`) this.#loaders.add(nodeId);
  }

  /** Returns the function to call with the response's header at each value. Only the first call counts. */
  onRequest(gateway: SimulatedGateway): (named: string | undefined) => void {
    const owner = this.blockedOn;
    let isChecked = false;
    return (named) => {
      if (isChecked) return;
      isChecked = true;
      if (owner !== undefined)
        this.#findings.check(
          'current-owner',
          named === owner,
          () => `${gateway.nodeId} named ${named}, not ${owner}`,
        );
      // Without a consensus, a node may route to another that never regards itself as the owner.
      else if (named !== undefined && this.#hasRaft) void this.#checkPastOwner(gateway, named);
    };
  }

  async #checkPastOwner(gateway: SimulatedGateway, named: string): Promise<void> {
    // An owner can lose its shard before it loads the entity, so skip a hint whose node didn't serve the request.
    const route = await this.routes
      .get(gateway)?.()
      .catch(() => undefined);
    if (route !== named) return;
    this.#findings.check(
      'past-owner',
      this.#loaders.has(named),
      () => `${gateway.nodeId} named ${named}, which never loaded the entity`,
    );
  }
}

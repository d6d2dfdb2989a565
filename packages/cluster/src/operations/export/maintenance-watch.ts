// Counts the handshakes between this node, while it is in maintenance mode, and nodes that are not. Such a node runs
// entities. The member list can't reveal it, because it may join and leave between two pages of an export.

import type { Runtime } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import type { Handshakes } from '../../clustering/remoting/handshakes.ts';

const maintenanceState = 'maintenance';

/** Describes the time that an incarnation has spent in maintenance mode. Nodes exchange it, so keep it compatible. */
export interface MaintenancePeriod {
  /** A random id, which changes when the node restarts or rejoins. */
  readonly id: string;
  /** The number of handshakes with nodes that are not in maintenance mode. */
  readonly interruptions: number;
}

export class MaintenanceWatch {
  readonly #id: string;
  #interruptions = 0;

  constructor(handshakes: Handshakes, runtime: Runtime) {
    this.#id = newMessageId(runtime);
    handshakes.announce(maintenanceState);
    handshakes.onIntroduced((_, states) => {
      if (!states.includes(maintenanceState)) this.#interruptions += 1;
    });
  }

  get period(): MaintenancePeriod {
    return { id: this.#id, interruptions: this.#interruptions };
  }
}

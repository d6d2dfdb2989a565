// The sessions of one subject on this node, and what waits in them. Where a limit is reached, cut sessions go first, the oldest first.

import type { ActorError } from '@actor/core';

interface Member {
  readonly isCut: boolean;
  end(error?: ActorError): void;
  recheck(): Promise<void>;
}

export class Subject {
  sessions: readonly Member[] = [];
  /** What the clients have not seen. */
  bytes = 0;

  /** Ends cut sessions until `hasRoom`. False when that is not enough. */
  makeRoom(hasRoom: () => boolean, except?: Member): boolean {
    for (const session of this.sessions) {
      if (hasRoom()) return true;
      if (session.isCut && session !== except) session.end();
    }
    return hasRoom();
  }
}

// The sessions of the simulated database. Each process has one, which ends with the process or the server.

import type { Runtime } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';

export interface SessionRecord {
  readonly pid: number;
  readonly restartCount: number;
}

export class SimulatedSessions {
  readonly #sessions = new Map<Runtime, { nodeId: string; pid: number; process: SimulatedRuntime }>();
  /** The ids that sessions of other programs have. */
  readonly #reusedPids = new Set<number>();
  #lastPid = 0;
  #restartCount = 0;

  /** Opens a session for the process, unless it has one. */
  open(nodeId: string, process: SimulatedRuntime): void {
    if (!this.#sessions.has(process))
      this.#sessions.set(process, { nodeId, process, pid: (this.#lastPid += 1) });
  }

  /** Returns the process's session. A statement that arrives after its end belongs to one that is gone at once. */
  recordOf(process: Runtime): SessionRecord {
    return { pid: this.#sessions.get(process)?.pid ?? 0, restartCount: this.#restartCount };
  }

  /** Returns true if no session has the recorded id, and the server has not restarted. */
  hasEnded({ pid, restartCount }: SessionRecord): boolean {
    if (restartCount !== this.#restartCount || this.#reusedPids.has(pid)) return false;
    return ![...this.#sessions.values()].some((session) => session.pid === pid && !session.process.isDead);
  }

  /** Ends a node's sessions, as `pg_terminate_backend` does. */
  terminate(nodeId: string, { isPidReused = false } = {}): void {
    for (const [process, session] of this.#sessions) {
      if (session.nodeId !== nodeId) continue;
      this.#sessions.delete(process);
      if (isPidReused) this.#reusedPids.add(session.pid);
    }
  }

  restart(): void {
    this.#sessions.clear();
    this.#restartCount += 1;
  }
}

// The interface through which a step reaches its run, which has its own entity or is in a batch.

import type { Logger } from '@actor/core';
import type { History } from '../history/history.ts';
import type { SlotTicket } from '../limits/slot-ticket.ts';
import type { Hold, SlotsByHold } from '../replay/hold.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';
import type { OpenCalls } from './open-calls.ts';

/** The body of a step, which can outlast its attempt, as after a timeout. */
export interface StepBody {
  readonly isRunning: boolean;
  readonly ended: Promise<void>;
}

/** The parts of a run that the execution of a step needs. */
export interface StepOwner {
  readonly id: string;
  readonly host: WorkflowHost;
  readonly journal: { readonly history: History };
  readonly log: Logger;
  readonly openCalls: OpenCalls;
  /** A run in a batch has none, because it leaves the batch for a step that needs a slot. */
  readonly heldSlots?: SlotsByHold & {
    add(holdId: string, ticket: SlotTicket): void;
    addBody(holds: readonly Hold[], body: StepBody): void;
  };
  /**
   * False while the node has no lease, in which case another node may own the run, and just before a reload.
   */
  readonly mayRunSteps: boolean;
  /** True if the run is executed inside a batch. A batch records the starts of its steps itself. */
  readonly isInBatch?: boolean;
  /** Resolves when all changes made so far are stored. */
  flush(): Promise<void>;
  /** Resolves when the node has time for a step, so that timers and I/O run between slow ones. */
  waitForTurn?(): Promise<void>;
  /** Called when the step has started. */
  began?(priority: number): void;
}

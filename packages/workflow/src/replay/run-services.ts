// The services and options that a node supplies for one round of a run.

import type { Protocol, Runtime, RunTags } from '@actor/core';
import type { AsyncContext } from '@actor/core/plugin';
import type { RunStatus } from '../contract/status.ts';
import type { Workflow } from '../contract/workflow.ts';
import type { HistoryBounds } from '../history/bounds.ts';
import type { Call } from '../history/calls.ts';
import type { ParentRunAddress, WorkflowRunRound } from '../history/history.ts';
import type { ValueCodec } from '../history/values.ts';
import type { HoldScope } from './hold.ts';

export interface Child {
  readonly workflow: string;
  readonly id: string;
  readonly parent: ParentRunAddress;
}

/** The services that the `run` object needs from the node that it runs on. */
export interface RunServices {
  readonly values: ValueCodec;
  readonly runtime: Runtime;
  /**
   * Returns true if the calling code runs inside the body of a step. `token` identifies the round of the run
   * that the step must belong to.
   */
  isInStep(token: string): boolean;
  /** The holds inside which the calling code of a workflow function runs. */
  readonly holdContext: AsyncContext<HoldScope>;
  /** False while the previous release must be able to continue every run. */
  readonly isUpgraded: boolean;
  /** Reads the view `method` of an entity once, with the parameters in `payload`. */
  readView(protocol: Protocol, read: Call, signal: AbortSignal): Promise<unknown>;
  startChild(
    child: Child,
    input: unknown,
    signal: AbortSignal,
    tags: RunTags,
  ): Promise<{ readonly isDeleted?: boolean }>;
  /**
   * Cancels a child, or the unfinished descendants of a child that is done. Resolves once they have ended, or
   * immediately if the child does not exist.
   */
  cancelChild(child: Child, signal: AbortSignal): Promise<RunStatus>;
}

/** These options identify a round of a run, and supply the code, services and limits with which it runs. */
export interface RoundOptions {
  readonly workflow: Workflow;
  readonly id: string;
  readonly round: WorkflowRunRound;
  /** The seed of the round's random values, if its token is unknown. */
  readonly seed?: string | undefined;
  readonly services: RunServices;
  readonly bounds: HistoryBounds;
}

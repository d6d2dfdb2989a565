// The protocol with which a concurrency or rate limit asks a node which of the limit's slots the node's steps
// hold.

import { ask, type AskSpec, protocol, type Protocol } from '@actor/core';
import type { WorkflowStore } from './pauses.ts';

export interface SlotOfRun {
  readonly turn: string;
  readonly runId: string;
  /** Set if the slot is stored in the run's history. */
  readonly workflow?: string | undefined;
}

/** One node's report about a pool. */
export interface PoolReport {
  /** The workflows that the node runs. */
  readonly hosted: readonly string[];
  /** The workflows that use the pool, if the node hosts the pool. */
  readonly listed: readonly string[] | undefined;
  readonly holders: readonly SlotOfRun[];
  /** The sort keys of the steps that wait in the node's memory. */
  readonly waiting: readonly string[];
}

type HolderMessages = {
  /** Receives the name of a limit, and returns the node's slots in the format of `encodeHeldSlots`. */
  readonly held: AskSpec<string, readonly string[]>;
  /** Returns the stores of the node's workflows, in the order of their registration. */
  readonly stores: AskSpec<void, readonly WorkflowStore[]>;
  readonly pool: AskSpec<string, PoolReport>;
};

/**
 * The protocol of the actor that reports a node's slots. Each node that runs workflows has one such actor,
 * named after the protocol.
 */
export const SlotHolder: Protocol<HolderMessages> = protocol('workflow-places', {
  held: ask<string, readonly string[]>(),
  stores: ask<void, readonly WorkflowStore[]>(),
  pool: ask<string, PoolReport>(),
});

/** Lists the slots that count towards a pool which the node hosts, although the pool has not granted them. */
export const OtherHolders: Protocol<{ readonly list: AskSpec<string, readonly SlotOfRun[]> }> = protocol(
  'workflow-other-holders',
  { list: ask<string, readonly SlotOfRun[]>() },
);

interface HeldSlots {
  /** The sort keys (`turn`) of the steps that hold a slot or have requested one. */
  readonly held: readonly string[];
  /**
   * The steps in `held` that were offered a slot but can't start yet, because their node is already running
   * its maximum number of steps (`stepsMax`).
   */
  readonly waiting: readonly string[];
}

/**
 * The prefix with which a node reports a step that holds a slot of a limit but can't start, because the node
 * is already running its maximum number of steps. The report lists such a step twice, with and without the prefix.
 */
const waitingStepReportPrefix = '?';

export const encodeHeldSlots = ({ held, waiting }: HeldSlots): readonly string[] => [
  ...held,
  ...waiting.map((turn) => waitingStepReportPrefix + turn),
];

export const decodeHeldSlots = (report: readonly string[]): HeldSlots => ({
  held: report.filter((entry) => !entry.startsWith(waitingStepReportPrefix)),
  waiting: report.flatMap((entry) =>
    entry.startsWith(waitingStepReportPrefix) ? entry.slice(waitingStepReportPrefix.length) : [],
  ),
});

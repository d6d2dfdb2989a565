// The protocol with which a limit asks a node which of its slots the node holds. Nodes of all releases speak it.

import { ask, type AskSpec, protocol, type Protocol } from '@actor/core';
import type { WorkflowStore } from './pause-durability.ts';

type HolderMessages = {
  /** Takes the name of a limit, and returns what `writeHeld` writes. */
  readonly held: AskSpec<string, readonly string[]>;
  /** Returns the stores of the node's workflows, oldest first. A node whose release ignores pauses doesn't know this message. */
  readonly stores: AskSpec<void, readonly WorkflowStore[]>;
};

/** Each node that runs workflows has an actor with this name. */
export const Holder: Protocol<HolderMessages> = protocol('workflow-places', {
  held: ask<string, readonly string[]>(),
  stores: ask<void, readonly WorkflowStore[]>(),
});

interface Held {
  /** The turns of the steps that hold a slot, or have asked for one. */
  readonly held: readonly string[];
  /** The held turns whose steps were invited, and wait for the node's `stepsMax`. */
  readonly waiting: readonly string[];
}

/**
 * A waiting turn is listed a second time with this prefix. A limit of an earlier release ignores that entry, or counts it as one more slot
 * for as long as the step waits, so it never grants too many.
 */
const waitingPrefix = '?';

export const writeHeld = ({ held, waiting }: Held): readonly string[] => [
  ...held,
  ...waiting.map((turn) => waitingPrefix + turn),
];

export const readHeld = (report: readonly string[]): Held => ({
  held: report.filter((entry) => !entry.startsWith(waitingPrefix)),
  waiting: report.flatMap((entry) =>
    entry.startsWith(waitingPrefix) ? entry.slice(waitingPrefix.length) : [],
  ),
});

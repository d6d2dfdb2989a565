// Analyses which actors are waiting for which other actors. A stuck handler blocks the actors that ask it,
// which in turn block their own callers. Only the actor at the end of such a wait chain is reported as the
// cause.

import type { LongRun } from '@actor/cluster';
import type { WaitingAsk } from '@actor/core';
import type { Severity } from './finding.ts';
import { thresholds } from './thresholds.ts';
import type { Snapshot } from './snapshot.ts';

export interface WaitAnalysis {
  /**
   * The actors that block others, each at the end of a wait chain. Those that block the most asks come first.
   */
  readonly blockers: readonly BlockingActor[];
  /** The deadlocks: groups of handlers that wait for each other in a cycle. Each cycle is listed once. */
  readonly cycles: readonly (readonly RunningHandler[])[];
}

export interface RunningHandler extends LongRun {
  readonly nodeId: string;
}

export interface BlockingActor {
  readonly actor: string;
  /**
   * The stuck handler, or undefined if the actor doesn't reply although none of its handlers is known to be
   * stuck.
   */
  readonly run: RunningHandler | undefined;
  /** The asks that wait for this actor, directly or indirectly, oldest first. */
  readonly asks: readonly WaitingAsk[];
}

export function analyzeWaits({ nodes = [] }: Snapshot): WaitAnalysis {
  const runs = new Map(
    nodes.flatMap(({ nodeId, longRuns = [] }) => longRuns.map((run) => [run.actor, { nodeId, ...run }])),
  );
  const asks = nodes.flatMap((node) => node.asks ?? []).sort((a, b) => b.forMs - a.forMs);
  // Map each actor to the ask that it is waiting for. If it has several pending asks, use the oldest.
  const oldestAskBySender = new Map(asks.toReversed().map((ask) => [ask.from, ask]));
  const cycles = new Map<string, readonly RunningHandler[]>();

  /**
   * Returns the last actor in the wait chain that starts at `actor`, or undefined if the chain leads into a
   * cycle.
   */
  const findChainEnd = (actor: string): string | undefined => {
    const path: RunningHandler[] = [];
    let current = actor;
    for (let run = runs.get(current); run !== undefined; run = runs.get(current)) {
      if (path.includes(run)) {
        const cycle = path.slice(path.indexOf(run)).sort((a, b) => (a.actor < b.actor ? -1 : 1));
        cycles.set(cycle.map((handler) => handler.actor).join('\n'), cycle);
        return undefined;
      }
      path.push(run);
      const ask = oldestAskBySender.get(current);
      // The wait chain ends at this actor if it isn't waiting for another actor. It also ends here if the
      // actor's ask is recent and its receiver is not stuck, because that ask doesn't explain the delay.
      if (ask === undefined || (!runs.has(ask.to) && ask.forMs < thresholds.askMs)) return current;
      current = ask.to;
    }
    return current;
  };

  const blockers = new Map<string, WaitingAsk[]>();
  for (const actor of [...runs.keys()].map(findChainEnd)) if (actor !== undefined) blockers.set(actor, []);
  for (const ask of asks) {
    const actor = findChainEnd(ask.to);
    if (actor === undefined) continue;
    const existing = blockers.get(actor);
    if (existing === undefined) blockers.set(actor, [ask]);
    else existing.push(ask);
  }
  return {
    blockers: [...blockers]
      .map(([actor, asks]) => ({ actor, run: runs.get(actor), asks }))
      .sort((a, b) => b.asks.length - a.asks.length || blockedForMs(b) - blockedForMs(a)),
    cycles: [...cycles.values()],
  };
}

/** Returns how long the blocker's handler has been running, or else the age of the oldest waiting ask. */
export const blockedForMs = ({ run, asks }: BlockingActor): number => run?.forMs ?? asks[0]?.forMs ?? 0;

/** Returns the severity of a blocker, or undefined if it is still below the thresholds. */
export function blockerSeverity(blocker: BlockingActor): Severity | undefined {
  const { run, asks } = blocker;
  const forMs = blockedForMs(blocker);
  if (asks.length > 0 && forMs >= thresholds.askMs) return run === undefined ? 'warning' : 'broken';
  return forMs >= thresholds.handlerMs ? 'warning' : undefined;
}

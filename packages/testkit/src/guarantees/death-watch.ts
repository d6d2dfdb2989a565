// Checks the death watch guarantee: a watcher is notified exactly once when the watched actor stops, crashes
// or is lost with its node. A watcher is never notified without a cause, or after `unwatch`.

import { type ActorLife, type History, nodeOf, processOf, type Recorded } from '../history.ts';
import type { Violation } from './violation.ts';

/** The maximum delay between a node detecting a loss and a busy watcher on that node being notified. */
const notifyWithinMs = 2_000;

type Watch = Recorded & { readonly kind: 'watched'; state: 'open' | 'unwatched' | 'told' };

/**
 * Returns a violation for each termination notice that was missing, late, repeated or unjustified.
 *
 * @example
 * expect(checkDeathWatch(result.history)).toEqual([]);
 */
export function checkDeathWatch(history: History): readonly Violation[] {
  const violations: Violation[] = [];
  const addViolation = (text: string): void => void violations.push({ promise: 'G6', text });
  const causes = new TerminationCauses(history);
  const watches = new Map<number, Watch>();
  for (const event of history) {
    if (event.kind === 'watched') watches.set(event.watch, { ...event, state: 'open' });
    if (event.kind === 'unwatched') {
      const watch = watches.get(event.watch);
      if (watch?.state !== 'open') continue;
      watch.state = 'unwatched';
      const { watcher, target, atMs: sinceMs } = watch;
      if (
        nodeOf(watcher) !== nodeOf(target) &&
        causes.wasNodeLost(watcher, target, sinceMs, event.atMs - notifyWithinMs)
      ) {
        addViolation(
          `${watcher} was not notified in time that ${target} was lost with its node (watch ${event.watch}).`,
        );
      }
    }
    if (event.kind === 'terminated') {
      const problem = findProblem(event, watches.get(event.watch), causes);
      if (problem !== undefined) addViolation(problem);
    }
  }
  const calmMs = history.find((event) => event.kind === 'calm')?.atMs ?? Infinity;
  const restMs = history.find((event) => event.kind === 'at-rest')?.atMs ?? Infinity;
  for (const [id, { state, watcher, target, atMs }] of watches) {
    // Require a termination notice only if the watched actor stopped before the cluster healed. If it stops
    // in the final shutdown, its watcher may stop too before the notice arrives.
    if (state !== 'open' || causes.hasEnded(watcher, restMs) || !causes.hasEnded(target, calmMs)) continue;
    addViolation(`${watcher} was never notified that ${target} terminated (watch ${id}, since ${atMs} ms).`);
  }
  return violations;
}

function findProblem(
  { watcher, address, atMs }: Recorded & { readonly kind: 'terminated' },
  watch: Watch | undefined,
  causes: TerminationCauses,
): string | undefined {
  if (watch === undefined)
    return `${watcher} was notified at ${atMs} ms that ${address} terminated, but had no open watch.`;
  const { target, atMs: sinceMs, isMember, state } = watch;
  watch.state = 'told';
  if (state === 'told')
    return `${watcher} was notified twice that ${target} terminated, the second time at ${atMs} ms.`;
  if (state === 'unwatched')
    return `${watcher} was notified at ${atMs} ms, after unwatch, that ${target} terminated.`;
  // If the watched actor's node was not a known member when the watch started, the watch may report a
  // termination at any time.
  if (!isMember || causes.hasEnded(target, atMs) || causes.wasNodeLost(watcher, target, sinceMs, atMs))
    return undefined;
  // The notice is also justified if the watcher's own node is leaving the cluster, because such a node
  // reports all remote actors as terminated.
  if (causes.hasEnded(watcher, atMs)) return undefined;
  return `${watcher} was notified at ${atMs} ms that ${target} terminated, but it was still running and reachable.`;
}

/** An index of the events that justify a termination notice: actor stops, process exits and lost nodes. */
class TerminationCauses {
  readonly #actorStoppedAtMs = new Map<ActorLife, number>();
  readonly #processEndedAtMs = new Map<string, number>();
  readonly #nodeLosses: (Recorded & { readonly kind: 'node-lost' })[] = [];

  constructor(history: History) {
    for (const event of history) {
      if (event.kind === 'ended') this.#actorStoppedAtMs.set(event.life, event.atMs);
      if (event.kind === 'process-crashed' || event.kind === 'process-leaving') {
        this.#processEndedAtMs.set(
          event.process,
          Math.min(event.atMs, this.#processEndedAtMs.get(event.process) ?? Infinity),
        );
      }
      if (event.kind === 'node-lost') this.#nodeLosses.push(event);
    }
  }

  hasEnded(life: ActorLife, atMs = Infinity): boolean {
    const ms = Math.min(
      this.#actorStoppedAtMs.get(life) ?? Infinity,
      this.#processEndedAtMs.get(processOf(life)) ?? Infinity,
    );
    return ms <= atMs && ms < Infinity;
  }

  /**
   * Returns true if, within the time range, the watcher's node lost the target's node or was itself declared
   * dead.
   */
  wasNodeLost(watcher: ActorLife, target: ActorLife, fromMs: number, toMs: number): boolean {
    const process = processOf(watcher);
    const nodeIds = [nodeOf(target), nodeOf(watcher)];
    return this.#nodeLosses.some(
      (loss) =>
        loss.process === process && nodeIds.includes(loss.nodeId) && loss.atMs >= fromMs && loss.atMs <= toMs,
    );
  }
}

// The model of `pnpm sim lasting --copies`. A store loses exactly the writes between the moment of a copy and the moment
// at which that copy takes over. Everything else must be as if there had been no fault.
import { journalIds, receiverOf, startsRun, type Traces } from './entities.ts';

export interface Period {
  readonly fromMs: number;
  toMs: number;
}

export interface Call extends Period {
  readonly kind: 'add' | 'read' | 'bystander';
  readonly target: string;
  /** The position that an `add` replied with, or the calls that a `read` found. */
  reply?: number | readonly number[];
  error?: string;
}

export interface History {
  readonly calls: Call[];
  /** The periods whose writes were lost. */
  readonly losses: Period[];
  /** The periods in which calls to the journals may fail. */
  readonly outages: Period[];
  /** The periods in which the consensus is unavailable, so that the bystanders' calls may fail too. */
  readonly clusterOutages: Period[];
}

/** The time within which every node must have noticed a failover. */
export const noticeMs = 2_500;

const overlaps = (call: Period, periods: readonly Period[], graceMs = 0): boolean =>
  periods.some(({ fromMs, toMs }) => call.toMs >= fromMs && call.fromMs <= toMs + graceMs);

const sorted = (calls: readonly number[]): string => calls.toSorted((a, b) => a - b).join();

export function checkCalls(history: History, stored: ReadonlyMap<string, Traces>): readonly string[] {
  const { calls, losses, outages, clusterOutages } = history;
  return calls.flatMap((call, id) => {
    const { kind, target, reply, error } = call;
    const name = `call ${id} (${kind} ${target} at ${Math.round(call.fromMs)} ms)`;
    if (error !== undefined) {
      const isExcused = overlaps(call, clusterOutages) || (kind !== 'bystander' && overlaps(call, outages));
      return isExcused ? [] : `${name} failed: ${error}`;
    }
    const list = stored.get(target)?.calls ?? [];
    if (kind === 'add' && list[Number(reply)] !== id && !overlaps(call, losses))
      return `${name} was acknowledged, but is lost`;
    const isStored = !Array.isArray(reply) || reply.every((one, at) => list[at] === one);
    return isStored || overlaps(call, losses, noticeMs) ? [] : `${name} was answered from lost state`;
  });
}

/** Checks that the reminder, the message and the run of each stored call have taken effect, and no others. */
export function checkTraces(stored: ReadonlyMap<string, Traces>): readonly string[] {
  return journalIds.flatMap((id) => {
    const { calls = [], reminded = [], endedRuns = [] } = stored.get(id) ?? {};
    const comparisons = [
      ['calls', calls, [...new Set(calls)]],
      ['reminders', [...new Set(reminded)], calls],
      ['messages', stored.get(receiverOf(id))?.received ?? [], calls],
      ['runs', endedRuns, calls.filter(startsRun)],
    ] as const;
    return comparisons.flatMap(([what, found, expected]) =>
      sorted(found) === sorted(expected)
        ? []
        : `journal ${id} has the ${what} ${sorted(found)} instead of ${sorted(expected)}`,
    );
  });
}

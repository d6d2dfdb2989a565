// What the clients of a rolling restart have seen, and whether the rooms agree with it.
import { digits } from '../figure.ts';
import { members } from '../raft/cluster.ts';
import { grid } from '../table.ts';
import { quantile } from '../workload.ts';
import type { ProcessorTimes } from './nodes.ts';
import type { Call, User } from './user.ts';

/** It lasts until the next one begins; the last one only ends the one before. */
export interface Phase extends ProcessorTimes {
  readonly name: string;
  readonly startMs: number;
}

/** The ids of each room's lines, by its key. */
export type Histories = ReadonlyMap<string, readonly string[]>;

const sorted = (values: readonly number[]): Float64Array => Float64Array.from(values).sort();
const spread = (values: readonly number[], shares = [0.5, 0.99, 1]): string =>
  values.length === 0
    ? '–'
    : shares.map((share) => digits(Math.round(quantile(sorted(values), share)))).join(' / ');

function counted(names: readonly string[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const name of names) counts.set(name, (counts.get(name) ?? 0) + 1);
  return counts;
}

const listed = (names: readonly string[]): string =>
  [...counted(names)].map(([name, count]) => `${count} ${name}`).join(', ') || 'none';

export function phaseTable(phases: readonly Phase[], users: readonly User[]): string {
  const columns = phases.slice(0, -1).map((phase, at) => {
    const { startMs } = phase;
    const next = phases[at + 1] as Phase;
    const percent = (key: keyof ProcessorTimes): string =>
      ((100 * (next[key] - phase[key])) / members / (next.startMs - startMs)).toFixed(0);
    const isIn = (ms: number): boolean => ms >= startMs && ms < next.startMs;
    const absences = users.flatMap((user) => user.absences).filter(({ leftMs }) => isIn(leftMs));
    const calls = users.flatMap((user) => user.calls).filter(({ sentMs }) => isIn(sentMs));
    const lines = users.flatMap((user) => user.lines).filter(({ sentMs }) => isIn(sentMs));
    const backMs = absences.map((absence) => absence.backMs - startMs);
    const took = (kind: Call['kind']): number[] =>
      calls.flatMap((call) => (call.kind === kind ? call.tookMs : []));
    return {
      'lasted, s': digits((next.startMs - startMs) / 1_000),
      'a node ran / waited for a processor, %': `${percent('ranMs')} / ${percent('waitedMs')}`,
      'clients that connected': String(absences.length),
      'back after, first / p50 / last, ms': spread(backMs, [0, 0.5, 1]),
      'most in 100 ms': String(Math.max(0, ...counted(backMs.map((ms) => (ms / 100).toFixed(0))).values())),
      'away, p50 / p99 / max, ms': spread(absences.map((absence) => absence.backMs - absence.leftMs)),
      'tries to connect, the same': spread(absences.map(({ tries }) => tries)),
      'calls, and failed ones': `${calls.length}, ${calls.filter(({ failure }) => failure).length}`,
      'ask, p50 / p99 / max, ms': spread(took('ask')),
      'reliable tell, the same': spread(took('reliable tell')),
      'line to its readers, the same': spread(lines.map(({ tookMs }) => tookMs)),
    };
  });
  const rows = Object.keys(columns[0] ?? {}).map((title) => [
    title,
    ...columns.map((column) => String(Reflect.get(column, title))),
  ]);
  return grid(['', ...phases.slice(0, -1).map(({ name }) => name)], rows);
}

/** `isRight`: each client was told the truth about each call, and has read its room's lines once and in order. */
export function verdict(users: readonly User[], histories: Histories): { text: string; isRight: boolean } {
  const runs = counted([...histories.values()].flat());
  const calls = users.flatMap((user) => user.calls);
  const isTrue = ({ id, failure }: Call): boolean =>
    (failure === undefined ? [1] : failure.outcome === 'none' ? [0] : [0, 1]).includes(runs.get(id) ?? 0);
  const untrue = calls.filter((call) => !isTrue(call));
  const failures = calls.flatMap(({ id, kind, failure }) =>
    failure === undefined
      ? []
      : `${kind} ${failure.code} (${failure.outcome}; ${runs.has(id) ? 'ran' : 'did not run'})`,
  );
  const misread = users.flatMap(({ key, lines, streamFailure }) => {
    const history = histories.get(key) ?? [];
    if (lines.some(({ id }, at) => id !== history[at])) return 'with other lines';
    return streamFailure ?? (lines.length < history.length ? 'behind' : []);
  });
  const text = [
    `Acknowledged: ${calls.length - failures.length} of ${calls.length} calls. Failed: ${listed(failures)}.`,
    `Calls that ran more or less often than their client was told: ${listed(untrue.map(({ kind }) => kind))}.`,
    `Streams that did not give each line of their room once and in order: ${listed(misread)}.`,
  ].join('\n');
  return { text, isRight: untrue.length + misread.length === 0 };
}

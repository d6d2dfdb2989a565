// The types that define a benchmark section.
import { checkoutVariable } from './borrowed-packages.ts';
import type { Assignment } from './workload.ts';

/**
 * A performance goal. Goals are ratios to other contenders in the same run, because machines differ. `at` is
 * an absolute value, for workloads without a comparison.
 */
export interface Goal {
  readonly toFloor?: number;
  /** The target ratio to the best peer. */
  readonly toPeer?: number;
  readonly at?: number;
}

/** One metric of a workload, which is one row of the table. */
export interface Measure {
  /** The metric's key in a sample. */
  readonly key: string;
  readonly label: string;
  readonly unit: string;
  /** The divisor that converts a sample value to `unit`. */
  readonly scale: number;
  readonly better: 'more' | 'less';
  /** The quantile to report across rounds. @defaultValue 0.5, the median */
  readonly quantile?: number;
  readonly goal?: Goal;
}

export interface Workload {
  readonly name: string;
  readonly measures: readonly Measure[];
  /** A multiplier for the number of rounds, for workloads in which a round is a single event. */
  readonly repeats?: number;
  /** A multiplier for the duration of a round. */
  readonly roundScale?: number;
  /**
   * The number of operations to complete during the warm-up. V8 optimizes a function after a number of calls,
   * which takes longer on a busy machine.
   */
  readonly warmUpOperations?: number;
  /** The names of the columns that can't run this workload. */
  readonly without?: readonly string[];
}

export interface Column extends Omit<Assignment, 'workload' | 'warmUpMs'> {
  readonly name: string;
  readonly role: 'ours' | 'floor' | 'peer' | 'variant';
  /** Overrides the section's `process` module. */
  readonly process?: URL;
  /** A command line that starts the contender's process, which is appended to it. */
  readonly launcher?: readonly string[];
  /** Runs once before the section. If it throws, the column is skipped, and the error's message is shown. */
  readonly prepare?: () => void;
}

/** A ratio between two columns, shown in the second table. */
interface Comparison {
  readonly of: string;
  readonly to: string;
  /** The target ratio, for measures where higher is better. A ratio to `floor` defaults to the measure's goal. */
  readonly goal?: number;
}

export interface Timing {
  readonly rounds: number;
  readonly roundMs: number;
  /** The length of a warm-up round, or 0 for no warm-up. */
  readonly warmUpMs: number;
}

export interface Section {
  readonly title: string;
  /** Overrides the default timing. */
  readonly timing?: Partial<Timing>;
  /** The module that runs in each contender's process. */
  readonly process: URL;
  /** True if that module or its server calls `borrowPackages`, so that it also measures the checkout of `--against`. */
  readonly borrowsPackages?: boolean;
  /** The contenders, in the order of their rounds. Put those that are compared next to each other. */
  readonly columns: readonly Column[];
  readonly workloads: readonly Workload[];
  readonly comparisons: readonly Comparison[];
}

/** Defines a workload of concurrent callers, measured by throughput and latency. */
export const callerWorkload = (
  name: string,
  label: string,
  goals: { rate?: Goal; p99Ms?: Goal } = {},
): Workload => {
  const latency = (key: 'p50Ms' | 'p99Ms', what: string): Measure => ({
    key,
    label: `${label}, ${what}`,
    unit: 'ms',
    scale: 1,
    better: 'less',
  });
  return {
    name,
    measures: [
      {
        key: 'perSecond',
        label,
        unit: '1/s',
        scale: 1,
        better: 'more',
        ...(goals.rate && { goal: goals.rate }),
      },
      latency('p50Ms', 'p50'),
      { ...latency('p99Ms', 'p99'), ...(goals.p99Ms && { goal: goals.p99Ms }) },
    ],
  };
};

/** Defines the costs of one operation, summed over all server processes, including the database's. */
export const costMeasures = (
  label: string,
  goals: { processorMs?: Goal; walBytes?: Goal } = {},
): Measure[] => [
  {
    key: 'processorMs',
    label: `${label}, CPU time`,
    unit: 'µs',
    scale: 0.001,
    better: 'less',
    ...(goals.processorMs && { goal: goals.processorMs }),
  },
  {
    key: 'walBytes',
    label: `${label}, WAL`,
    unit: 'bytes',
    scale: 1,
    better: 'less',
    ...(goals.walBytes && { goal: goals.walBytes }),
  },
];

/**
 * Returns the section with an extra column for each of this project's columns, which runs the built checkout
 * in `folder`.
 */
export function withBaselineCheckout(folder: URL, section: Section): Section {
  const here = new URL('../../../', import.meta.url).href;
  const former = (name: string): string => `${name}, before`;
  const isOurs = ({ name }: Column): boolean => name.startsWith('ours');
  const ours = section.columns.filter(isOurs);
  const baselineOf = (column: Column): Column => ({
    ...column,
    name: former(column.name),
    role: 'variant',
    ...(section.borrowsPackages === true
      ? { launcher: ['env', `${checkoutVariable}=${folder.href}`] }
      : { process: new URL(section.process.href.slice(here.length), folder) }),
  });
  return {
    ...section,
    columns: section.columns.flatMap((column) => (isOurs(column) ? [baselineOf(column), column] : [column])),
    comparisons: [...section.comparisons, ...ours.map(({ name }) => ({ of: name, to: former(name) }))],
  };
}

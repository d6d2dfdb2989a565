// Describes the faults of a simulation run as data: their kind, time, target and duration. A schedule is
// generated from a seed before the run, so that it can be printed, saved, replayed and shrunk.

import type { NodeId } from '../runtime/node.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import { RandomStream } from './random-stream.ts';

/** The start time and duration of a fault. */
export interface Timed {
  /** The start time, in virtual milliseconds since the start of the run. */
  readonly atMs: number;
  /**
   * The duration of the fault, in milliseconds. For a `crash` or `leave` fault, it is the time until the node
   * restarts.
   */
  readonly forMs: number;
}

/** A fault of any kind, including custom kinds that a test defines. */
export type TimedFault = Timed & { readonly kind: string };

/** A built-in fault of the network, a process or a clock. */
export type Fault = Timed &
  (
    | { readonly kind: 'delay'; readonly delayMinMs: number; readonly delayMeanMs: number }
    /**
     * Frames are lost while their link stays up. This violates the transport contract, but the sessions
     * between nodes must recover from it.
     */
    | { readonly kind: 'loss'; readonly rate: number }
    /** Frames are delivered twice, which violates the transport contract. */
    | { readonly kind: 'duplication'; readonly rate: number }
    /** Old frames are delivered again up to ten seconds later, which violates the transport contract. */
    | { readonly kind: 'replay'; readonly rate: number }
    /** Frames are delivered out of order, which violates the transport contract. */
    | { readonly kind: 'reordering'; readonly rate: number }
    /** Links go down and immediately come up again, losing the frames in flight. */
    | { readonly kind: 'resets'; readonly rate: number }
    | { readonly kind: 'partition'; readonly groups: readonly (readonly NodeId[])[] }
    /** Frames from the nodes in `from` to the nodes in `to` are lost. The reverse direction works. */
    | { readonly kind: 'one-way'; readonly from: readonly NodeId[]; readonly to: readonly NodeId[] }
    /** A partition that turns on and off every `periodMs`. */
    | {
        readonly kind: 'flapping';
        readonly groups: readonly (readonly NodeId[])[];
        readonly periodMs: number;
      }
    /** Frames to these nodes are held back, without being reordered. */
    | { readonly kind: 'clog'; readonly to: readonly NodeId[] }
    /** The event loop is blocked. With `suspended`, the machine sleeps and its monotonic clock stops. */
    | { readonly kind: 'pause'; readonly node: NodeId; readonly suspended: boolean }
    /**
     * The process is killed as by `kill -9`, and restarts with a new incarnation. With `losesPower`, the
     * machine stops too, and some of the unsynced disk writes are lost.
     */
    | { readonly kind: 'crash'; readonly node: NodeId; readonly losesPower?: boolean | undefined }
    /** The node shuts down gracefully. */
    | { readonly kind: 'leave'; readonly node: NodeId }
    /** The wall clock is permanently moved forward or back. */
    | { readonly kind: 'clock-jump'; readonly node: NodeId; readonly byMs: number }
    /** The node's wall clock and monotonic clock run at this rate. */
    | { readonly kind: 'clock-drift'; readonly node: NodeId; readonly rate: number }
  );

export type FaultKind = Fault['kind'];

/** All faults of one run, ordered by start time. It is plain data that can be serialized as JSON. */
export interface FaultSchedule<F extends TimedFault = Fault> {
  readonly faults: readonly F[];
}

export interface FaultPlan<F extends TimedFault = Fault> {
  /** The random seed. The same seed gives the same schedule. */
  readonly seed: number;
  /** The nodes that faults may affect. */
  readonly nodes: readonly NodeId[];
  /** The earliest time at which a fault may start. */
  readonly fromMs: number;
  /** The time by which all faults have ended. */
  readonly untilMs: number;
  /**
   * The kinds of fault to generate. Each listed kind occurs at least once.
   * @defaultValue a random subset of all kinds for each seed, so that one fault can't always mask another
   */
  readonly kinds?: readonly F['kind'][] | undefined;
}

const faultPlanOptions = new OptionTable<FaultPlan<TimedFault>, 'kinds'>(
  {
    seed: { rule: rules.finite, required: true },
    nodes: { rule: rules.listOf(rules.string), required: true },
    fromMs: { rule: rules.finite, required: true },
    untilMs: { rule: rules.finite, required: true },
    kinds: { rule: rules.listOf(rules.string) },
  },
  { others: 'any', takesNull: true },
);

/**
 * Describes how to generate one kind of fault: how often it occurs, how long it lasts, and a function that
 * creates it.
 */
export interface FaultHabit<F extends TimedFault> {
  readonly draw: (timed: Timed, random: RandomStream, nodes: readonly NodeId[]) => F;
  /**
   * The mean interval between two faults of this kind, in milliseconds. `lastsMs` is the range of their
   * duration.
   */
  readonly everyMs: number;
  readonly lastsMs: readonly [number, number];
}

export type FaultHabits<F extends TimedFault> = { readonly [Kind in F['kind']]: FaultHabit<F> };

const randomSubset = (random: RandomStream, nodes: readonly NodeId[]): readonly NodeId[] =>
  random.shuffle(nodes).slice(0, 1 + random.below(Math.max(1, nodes.length - 1)));

const randomSplit = (random: RandomStream, nodes: readonly NodeId[]): readonly (readonly NodeId[])[] => {
  const one = randomSubset(random, nodes);
  return [one, nodes.filter((node) => !one.includes(node))];
};

export const faultHabits: FaultHabits<Fault> = {
  delay: {
    draw: (timed, random) => ({
      ...timed,
      kind: 'delay',
      delayMinMs: random.below(20),
      delayMeanMs: random.pick([1, 5, 20, 100]),
    }),
    everyMs: 6_000,
    lastsMs: [500, 6_000],
  },
  loss: {
    draw: (timed, random) => ({ ...timed, kind: 'loss', rate: random.pick([0.01, 0.05, 0.2, 0.4]) }),
    everyMs: 6_000,
    lastsMs: [500, 5_000],
  },
  duplication: {
    draw: (timed, random) => ({ ...timed, kind: 'duplication', rate: random.pick([0.02, 0.1, 0.5]) }),
    everyMs: 6_000,
    lastsMs: [500, 6_000],
  },
  replay: {
    draw: (timed, random) => ({ ...timed, kind: 'replay', rate: random.pick([0.01, 0.1, 0.3]) }),
    everyMs: 6_000,
    lastsMs: [500, 6_000],
  },
  reordering: {
    draw: (timed, random) => ({ ...timed, kind: 'reordering', rate: random.pick([0.02, 0.1, 0.5]) }),
    everyMs: 6_000,
    lastsMs: [500, 6_000],
  },
  resets: {
    draw: (timed, random) => ({ ...timed, kind: 'resets', rate: random.pick([0.001, 0.01, 0.05]) }),
    everyMs: 6_000,
    lastsMs: [500, 4_000],
  },
  partition: {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'partition', groups: randomSplit(random, nodes) }),
    everyMs: 6_000,
    lastsMs: [50, 8_000],
  },
  'one-way': {
    draw: (timed, random, nodes) => {
      const [from = [], to = []] = randomSplit(random, nodes);
      return { ...timed, kind: 'one-way', from, to };
    },
    everyMs: 8_000,
    lastsMs: [50, 6_000],
  },
  flapping: {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'flapping',
      groups: randomSplit(random, nodes),
      periodMs: random.pick([50, 300, 1_500]),
    }),
    everyMs: 12_000,
    lastsMs: [500, 5_000],
  },
  clog: {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'clog', to: randomSubset(random, nodes) }),
    everyMs: 8_000,
    lastsMs: [50, 3_000],
  },
  pause: {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'pause',
      node: random.pick(nodes),
      suspended: random.chance(0.3),
    }),
    everyMs: 5_000,
    lastsMs: [20, 5_000],
  },
  crash: {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'crash',
      node: random.pick(nodes),
      losesPower: random.chance(0.5),
    }),
    everyMs: 6_000,
    lastsMs: [1, 6_000],
  },
  leave: {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'leave', node: random.pick(nodes) }),
    everyMs: 10_000,
    lastsMs: [10, 6_000],
  },
  'clock-jump': {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'clock-jump',
      node: random.pick(nodes),
      byMs: random.pick([-86_400_000, -5_000, -10, 10, 5_000, 86_400_000]),
    }),
    everyMs: 8_000,
    lastsMs: [0, 1],
  },
  'clock-drift': {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'clock-drift',
      node: random.pick(nodes),
      rate: random.between(0.95, 1.05),
    }),
    everyMs: 8_000,
    lastsMs: [500, 10_000],
  },
};

/** The names of all built-in fault kinds. */
export const faultKinds: readonly FaultKind[] = Object.keys(faultHabits) as FaultKind[];

/**
 * Generates the fault schedule of a run. The same plan always gives the same schedule.
 *
 * @example
 * const schedule = planFaults({ seed: 7, nodes: ['a', 'b', 'c'], fromMs: 1_000, untilMs: 60_000 });
 */
export function planFaults(plan: FaultPlan): FaultSchedule {
  return drawFaults(faultHabits, plan);
}

/** Generates a fault schedule like `planFaults`, but with custom fault kinds. */
export function drawFaults<F extends TimedFault>(
  habits: FaultHabits<F>,
  plan: FaultPlan<F>,
): FaultSchedule<F> {
  faultPlanOptions.check(plan);
  const root = new RandomStream(plan.seed).fork('faults');
  const swarm = root.fork('swarm');
  const kinds = Object.keys(habits) as F['kind'][];
  const faults = kinds.flatMap((kind) => {
    // Each kind of fault is enabled at random. The random number is drawn even for kinds that `plan.kinds`
    // excludes, so that excluding one kind doesn't change the random choices for the others.
    const isOn = swarm.chance(0.55);
    const faults =
      isOn && (plan.kinds ?? kinds).includes(kind)
        ? drawFaultSeries(habits[kind], root.fork(kind), plan)
        : [];
    const isMissing = faults.length === 0 && plan.kinds?.includes(kind) === true;
    return isMissing ? [drawSingleFault(habits[kind], root.fork(`one ${kind}`), plan)] : faults;
  });
  return { faults: faults.sort((a, b) => a.atMs - b.atMs) };
}

/** Generates a single fault at a random time at which its whole duration fits. */
function drawSingleFault<F extends TimedFault>(
  { draw, lastsMs }: FaultHabit<F>,
  random: RandomStream,
  { nodes, fromMs, untilMs }: FaultPlan<F>,
): F {
  const forMs = Math.min(Math.round(random.between(...lastsMs)), untilMs - fromMs - 1);
  return draw({ atMs: fromMs + random.below(untilMs - fromMs - forMs), forMs }, random, nodes);
}

function drawFaultSeries<F extends TimedFault>(
  { draw, everyMs, lastsMs }: FaultHabit<F>,
  random: RandomStream,
  { nodes, fromMs, untilMs }: FaultPlan<F>,
): F[] {
  const faults: F[] = [];
  let atMs = fromMs;
  for (;;) {
    atMs += Math.round(random.exponential(everyMs));
    const forMs = Math.min(Math.round(random.between(...lastsMs)), untilMs - atMs);
    const fault = draw({ atMs, forMs }, random, nodes);
    if (atMs + 1 >= untilMs) return faults;
    faults.push(fault);
  }
}

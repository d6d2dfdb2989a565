// The configurations of `pnpm sim bootstrap`, and the conditions under which the manual calls each of them safe.
import type { RandomStream } from '@actor/core/testkit';

/** The nodes when one of them loses its data, or when new ones are added. */
interface Census {
  readonly names: readonly string[];
  readonly withoutData: readonly string[];
  readonly initialCount: number;
}

interface Configuration {
  /** Returns the nodes whose addresses a node is given. */
  readonly listOf: (name: string, names: readonly string[], random: RandomStream) => readonly string[];
  /** The ways in which a node can be given its list. */
  readonly sources: readonly Source[];
  readonly bootstrapExpect?: (census: Omit<Census, 'withoutData'>) => number;
  readonly bootstrapWithAll?: true;
  /** Absent if even the first start is unsafe. */
  readonly staysSafe?: (census: Census) => boolean;
}

type Source = 'joinAddresses' | 'join()' | 'static' | 'registry';

export const firstNode = 'a';

const fixedLists = ['joinAddresses', 'static'] as const;
const everyNode: Configuration['listOf'] = (_, names) => names;
const minorityIsEmpty = ({ withoutData, initialCount }: Census): boolean =>
  2 * withoutData.length <= initialCount;
const anyInitialNodeHasData = ({ names, withoutData, initialCount }: Census): boolean =>
  names.slice(0, initialCount).some((name) => !withoutData.includes(name));
const seeded = {
  sources: [...fixedLists, 'join()'],
  staysSafe: ({ withoutData }: Census): boolean => !withoutData.includes(firstNode),
} as const;

const configurations: Readonly<Record<string, Configuration>> = {
  'complete lists, all expected': {
    listOf: everyNode,
    sources: fixedLists,
    bootstrapExpect: ({ names }) => names.length,
    staysSafe: anyInitialNodeHasData,
  },
  'complete lists': { listOf: everyNode, sources: fixedLists, staysSafe: minorityIsEmpty },
  'complete lists, two expected': {
    listOf: everyNode,
    sources: fixedLists,
    bootstrapExpect: () => 2,
    staysSafe: ({ withoutData }) => withoutData.length < 2,
  },
  'lists of the others': {
    listOf: (name, names) => names.filter((other) => other !== name),
    sources: fixedLists,
    staysSafe: minorityIsEmpty,
  },
  'lists of the others, as with serve': {
    listOf: (name, names) => names.filter((other) => other !== name),
    sources: ['static'],
    bootstrapExpect: ({ initialCount }) => initialCount - 1,
    bootstrapWithAll: true,
    staysSafe: anyInitialNodeHasData,
  },
  registry: {
    listOf: () => [],
    sources: ['registry'],
    bootstrapExpect: ({ initialCount }) => initialCount,
    staysSafe: ({ names, withoutData, initialCount }) =>
      withoutData.length < initialCount || names.length - withoutData.length >= initialCount,
  },
  'one seed': { ...seeded, listOf: (name) => (name === firstNode ? [] : [firstNode]) },
  'one seed, one expected': {
    ...seeded,
    sources: fixedLists,
    listOf: () => [firstNode],
    bootstrapExpect: () => 1,
  },
  'lists of the earlier nodes': { ...seeded, listOf: (name, names) => names.filter((other) => other < name) },
  chain: { ...seeded, listOf: (name, names) => names.filter((other) => other < name).slice(-1) },
  'partial lists': {
    listOf: (name, names, random) => names.filter((other) => other !== name && random.chance(0.3)),
    sources: seeded.sources,
  },
};

export interface Plan {
  readonly name: string;
  readonly configuration: Configuration;
  readonly source: Source;
  readonly initialCount: number;
  readonly storage: 'memory' | 'log on disk' | 'replicas on disk';
  /** The time from which the lists' host names resolve, or undefined if the lists have the nodes' own addresses. */
  readonly namesResolveAtMs: number | undefined;
  /** How long discovery fails after each start of a node. */
  readonly discoveryDelayMs: number;
  /** True if the operator restarts one node at a time, and waits for readiness in between. */
  readonly isCareful: boolean;
}

export function drawPlan(random: RandomStream): Plan {
  const [name, configuration] = random.pick(Object.entries(configurations));
  return {
    name,
    configuration,
    source: random.pick(configuration.sources),
    initialCount: random.pick([2, 3, 3, 3, 4, 5]),
    storage: random.pick(['memory', 'log on disk', 'replicas on disk'] as const),
    namesResolveAtMs: random.pick([undefined, undefined, 0, 8_000]),
    discoveryDelayMs: random.pick([0, 0, 4_000]),
    isCareful: random.chance(0.5),
  };
}

// Selects test files by their names alone: `NAME[.slow|.nightly][.int].test.ts`. The first suffix names the suite,
// and a file without one is in the quick suite. `.int` marks a file that does real I/O.
import { packages, privateWorkspaces } from '../workspace.ts';
import { built, fromSource, mostlyWaiting, type Project, simulated } from './projects.ts';
import { testSources, unseededTests } from './seeded-tests.ts';

type Suite = 'quick' | 'slow' | 'nightly';

interface Selection {
  readonly suites: readonly Suite[];
  /** A pattern for the folders to search. The default is every test folder. */
  readonly folder?: string;
  /** The paths of test files to leave out. */
  readonly without?: readonly string[];
  readonly env?: Record<string, string>;
}

const testFolders = '{{packages,examples,tools}/*/test,tools/checks}';

function filesOf({ suites, folder = testFolders, without = [] }: Selection, io: '' | '.int', stem = '*') {
  const otherSuites = (['slow', 'nightly'] as const).filter((suite) => !suites.includes(suite));
  return {
    include: suites.map(
      (suite) => `${folder}/**/${stem}${suite === 'quick' ? '' : `.${suite}`}${io}.test.ts`,
    ),
    exclude: [...otherSuites, ...(io === '' ? ['int'] : [])]
      .map((suffix) => `**/*.${suffix}.*`)
      .concat(without),
  };
}

/** Files named `NAME.any-membership…` run a second time, with gossip instead of heartbeats. */
const withGossip = (selection: Selection) => ({
  ...filesOf(selection, '', '*.any-membership'),
  env: { ...selection.env, MEMBERSHIP: 'gossip' },
});

/**
 * Returns the projects of the selected tests that do no I/O. All packages share them, because each project starts
 * new workers, which have to load and optimize the packages again.
 */
export const unitTests = (selection: Selection): Project[] => [
  built('unit', { ...filesOf(selection, ''), env: { ...selection.env }, ...simulated }),
  built('unit-gossip', { ...withGossip(selection), ...simulated }),
];

/** Returns the projects of the quick and slow unit tests that use seeds. */
export function seededTests(env: Record<string, string>): Project[] {
  return unitTests({ suites: ['quick', 'slow'], without: unseededTests(testSources()), env });
}

/** Returns the project of the selected tests that do real I/O. */
export const integrationTests = (selection: Selection, name = 'int'): Project =>
  built(name, { ...filesOf(selection, '.int'), env: { ...selection.env }, ...mostlyWaiting });

/** Returns the nightly projects. Files named `NAME.exclusive…` run last and one at a time. */
export function nightlyTests(env: Record<string, string>): Project[] {
  const selection = { suites: ['nightly'], env } as const;
  const { include, exclude } = filesOf(selection, '.int');
  const exclusive = filesOf(selection, '.int', '*.exclusive');
  return [
    ...unitTests(selection),
    built('int', { include, exclude: [...exclude, ...exclusive.include], env, ...mostlyWaiting }),
    built('exclusive', { ...exclusive, env, maxWorkers: 1, sequence: { groupOrder: 2 } }),
  ];
}

/** These tests start worker threads, whose code Node.js loads without Vitest, so they need the built packages. */
const threaded = new Set(['core', 'released']);

/** Returns two projects for each package, example and tool, such as `raft` and `raft:int`, without nightly tests. */
export function projectsByFolder(): Project[] {
  const suites = ['quick', 'slow'] as const;
  const folders = [...packages, ...privateWorkspaces].map(({ short, path }) => ({
    name: path.startsWith('examples/') ? `example-${short}` : short,
    folder: `${path}/test`,
  }));
  return [
    fromSource('cluster-gossip', withGossip({ suites })),
    ...[...folders, { name: 'checks', folder: 'tools/checks' }].flatMap(({ name, folder }) => [
      fromSource(name, filesOf({ suites, folder }, '')),
      (threaded.has(name) ? built : fromSource)(`${name}:int`, filesOf({ suites, folder }, '.int')),
    ]),
  ];
}

// Reads the fixtures of each release, and unpacks its programs for the compiler and the test runner. When run as a script, it runs the
// released tests against the built packages: `pnpm released [RELEASE] [FILTER…]`.
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { argv } from 'node:process';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { brotliDecompressSync } from 'node:zlib';
import { tonightsShare } from '../../packages/testkit/test/rotation.mjs';
import { collectPrograms } from './collect-programs.mjs';
import { repeatedTests, withEarlierNames } from './repeated-tests.mjs';

const folder = dirname(fileURLToPath(import.meta.url));
const compilerOptions = {
  composite: false,
  incremental: false,
  noEmit: true,
  tsBuildInfoFile: null,
  customConditions: [],
  declarationMap: false,
  sourceMap: false,
  isolatedDeclarations: false,
  allowJs: true,
  allowImportingTsExtensions: true,
  rewriteRelativeImportExtensions: false,
};

/**
 * The released tests that are skipped, grouped by the behaviour that they assume and that was never guaranteed or has been corrected.
 * Each entry is a regular expression for a test name. The current versions of these tests cover their other assertions.
 * Don't skip a test because of the wording of a message: add an entry to `wording/phrases.json` instead.
 */
const outdatedTests = {
  'the replicated store rejects a write whose parts are each within their limit': [
    'a save whose value, index row and reminders exceed one log entry',
    'a value, row and times that no entry of the log can hold together',
  ],
  'a node bootstraps a cluster although its only seed has not answered': [
    'a node bootstraps a cluster alone if its static discovery list contains only one other',
    'a node on a static list with one other node, which is not there',
  ],
  "an exception in a step's async context belongs to that step": [
    '(a callback that throws while the code waits for it|an error event without a listener) .*fails the attempt',
    'an exception after the end of the attempt is logged',
    'a step that is not strict keeps its result, and its errors are logged',
    'only an error outside the steps ends the process',
  ],
  'a handler that refuses without a change discards the messages of background work': [
    'the save of background work .?fails if a rollback has discarded its',
  ],
  'the Raft log retains segment files that are no longer needed': [
    'a lost segment is damage, even if those after it have all that it told',
    'is damage when it is a batch of another segment, be it the last or not',
  ],
  'a simulated timer inherits the async context of the code that set it': [
    'keeps contexts apart: nested ones, repeated ones, and those of other processes',
    'carries an asynchronous context across awaits, timers and macrotasks',
    'async contexts stay separate when nested, repeated or used by other processes',
    'an async context propagates across awaits, timers and macrotasks',
  ],
  'rewriting an unchanged state adds its whole size to the Raft log': [
    'the data of a deleted entity disappears from the Raft log and snapshots after enough later writes',
    'what was deleted leaves the log and its snapshots with the writes that follow',
  ],
  'a child has no user': ['runs are found by their user and label, until they are replaced or deleted'],
  'one node runs all cleanups of a shared store, eight at a time': [
    'the items of a deleted entity are cleared once in a shared store, several entities at a time',
  ],
  'a stall of a disk costs a node its locks at once, and more time whenever it recurs': [
    'a node whose disk stalls again stays away for longer',
    'a stalled node loses its lock before another gets it',
  ],
  'a plugin is notified synchronously of a rejected message': [
    'refuses what comes in for nobody, for a past life, without a handler or against the schema',
  ],
  'a feed emits a separate item for each of several simultaneous changes': [
    'loses the oldest when its reader is slow, and ends by its signal',
  ],
  'a particular store write commits the deletion of an entity': [
    'is still there when its entity could not be deleted',
    'an entity that could not be deleted is still remembered',
  ],
  'reminders are stored in one size-limited list per shard': [
    'is refused when the others of its shard take all of the room',
    'a store that people read has reminders as text',
  ],
  'an undo runs again after each reply': [
    'a call whose payload has changed since it took effect makes the run stuck, and is not repeated',
  ],
  'a step that returns drops the calls that it has not awaited': [
    'WORKFLOW_ENDED.? after \\d+ ms withdraws the open calls and rejects later ones',
  ],
  'an undo repeats a refused call although it has caught the refusal': [
    'one retry.. repeats the refusals that an undo has replaced with its own error',
  ],
  'an inspection result never gains fields': [
    'a system tells for each contract how many actors live, wait, have handled and have failed',
  ],
  'an entity type reads a fixed number of internal records at startup': [
    'an entity that nobody waits for any more is not read',
  ],
  'the details of an invalid-option error never gain fields': [
    'a wrong config is refused where it is written, with all its faults',
    'a feed refuses a bufferMax of',
    'defaultConfig refuses a preset that there is not',
    'are refused where the actor is made',
    'memory.. names the option that is wrong',
    'a wrong (value|total)MaxBytes is refused where it is written',
  ],
  'spreading defaultConfig() copies the derived timeouts': [
    'of the options that are required, and of those with a default of their own',
  ],
  'join() rejects a single address that is not in an array': [
    'refuses addresses that are none, all at once, and a list that is none',
  ],
  'a node does not recognize localhost as its own address': [
    'a host name that was given to join leads to the member',
  ],
  'an address with a trailing space is rejected': ['is not read from "127.0.0.1:8081 "'],
  'a simulation may omit a requested kind of fault': [
    'has only the kinds that are asked for, and these as with all of them',
  ],
  'a workflow can catch the error for a step result that could not be stored': [
    'a step whose result is too large runs once, and the error says so',
  ],
  'the first event of a durable() entity is stored without a snapshot': [
    'an event is applied at once, and a lone one is appended',
    'the events of several calls are one write, without those of a refused call',
    'a store that retains only appended events gets each in a write of its own',
  ],
  'the first event of an entity() is stored without a snapshot': [
    'saving a state with a reminder takes one write, and handling the reminder takes one more .append.',
    'recording an event and sending an outbox message costs one write on the sender and one on the receiver',
    'a deleted entity can be created again soon after the store has recovered',
    'any node can read a passivated entity without activating it',
    '(record|an event with an outbox message) is shown after a reload if the store took it without confirming',
    'a transfer written as "record, then stage" loses money',
    'begins anew soon after its store is there again',
    'is one write, and its handler’s is the only other one .append.',
    'an entity is read from any node, and not loaded by that',
  ],
  'a function in a local payload causes no warning': [
    'a store wrapper that drops the last argument of a write loses no reminder change',
    'reminders move from per-shard lists to their entities after the store is upgraded, on the first save',
    'a wrapper that passes on only what stores got before they had times leaves no reminder behind',
    'has its lists taken over after the upgrade, at the first save with a time',
  ],
  'reading a committed state throws after its handler has ended': [
    'using (ctx.state|a part of the state) after its handler has ended throws',
    'logs its errors, which include a change of the state, and the caller gets its reply',
  ],
  'a workflow history is limited to 500,000 bytes': [
    'a run with more than 500 kB is stuck, and the error says why',
    'a run with large inputs, messages and results reaches its own bound, and not that of the store',
  ],
  'a step that has timed out frees its slot before its body returns': [
    'a run that waits, is stuck, pauses or hangs does not block its queue',
  ],
  'a batch calls each workflow function twice': [
    'a run whose step differs from the recorded one leaves its batch before the step starts',
  ],
  'a workflow batch cannot be cancelled': ['keeps its ids for itself'],
  'a query rejects while an index that it does not need is incomplete': [
    'a state that can’t be indexed is named, until it is deleted',
    'a build that gets nowhere ends, and queries say why',
    'a build for which the store has no room is named as the cause',
  ],
  'a query rejects instead of computing a field that an index row lacks': [
    'where each node has its own store, no item lacks a field',
    'no item lacks a field when another program saves the first entity',
  ],
  'index rows are not recomputed when the `fields` function changes': [
    'a node builds its lists after its start, and reads one state where they are whole',
  ],
  "the fetch client takes any server's 200 for a reply": ['a reliable call outlives several tokens'],
  'a particular incarnation of a node receives an ask right after a partition': [
    'two lives of a node whose clock went back are told apart',
  ],
};

/** The groups of `outdatedTests` whose tests a release has corrected under the same names. They run from that release on. */
const correctedGroups = {
  a5a7a689: [
    'rewriting an unchanged state adds its whole size to the Raft log',
    'a child has no user',
    'a stall of a disk costs a node its locks at once, and more time whenever it recurs',
    'the first event of a durable() entity is stored without a snapshot',
    'the first event of an entity() is stored without a snapshot',
    'a function in a local payload causes no warning',
    'reading a committed state throws after its handler has ended',
    "the fetch client takes any server's 200 for a reply",
  ],
  df220638: ['a handler that refuses without a change discards the messages of background work'],
};

function outdatedTestsOf(release) {
  const untilRelease = releases().slice(0, releases().indexOf(release) + 1);
  const corrected = untilRelease.flatMap((one) => correctedGroups[one] ?? []);
  return Object.entries(outdatedTests).flatMap(([group, names]) => (corrected.includes(group) ? [] : names));
}

/** Returns the names of all releases that have fixtures, oldest first. */
export const releases = () => readFileSync(join(folder, 'releases.txt'), 'utf8').trim().split(/\s+/);

export const latestRelease = () => releases().at(-1) ?? '';

/**
 * Returns true for the latest release, and for tonight's share of the earlier ones.
 * @param {string} release
 */
export const runsTonight = (release) =>
  release === latestRelease() || tonightsShare(releases().slice(0, -1)).includes(release);

/** Returns the decompressed content of one fixture file of a release. */
export const released = (release, file) =>
  brotliDecompressSync(readFileSync(join(folder, 'releases', release, file)));

/** Unpacks a bundle into `directory`, next to the native modules that it needs, and imports it. */
export function importBundle(release, name, directory) {
  const bundleDir = mkdtempSync(join(directory, `${release}-`));
  symlinkSync(join(folder, '../../packages/storage-lmdb/node_modules'), join(bundleDir, 'node_modules'));
  // Vitest doesn't transform the files of a `node_modules` folder, which saves many seconds.
  const file = join(bundleDir, 'bundle', 'node_modules', name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, released(release, `${name}.br`));
  return import(pathToFileURL(file).href);
}

/** Returns the release's version of `storeIn` from `lmdb-store.mjs`. The bundle is unpacked into `directory`, which must exist. */
export const releasedLmdbStore = async (release, directory) =>
  (await importBundle(release, 'lmdb-store.mjs', directory)).storeIn;

/**
 * Returns the release's version of `packages.mjs`. The bundle is unpacked into `directory`, which must exist. It lacks the default
 * logger, so pass a `logger` to each node.
 * @returns {Promise<typeof import('./packages.mjs')>}
 */
export const releasedPackages = (release, directory) => importBundle(release, 'packages.mjs', directory);

/** Returns the releases that have this fixture file. */
export const releasesWith = (file) =>
  releases().filter((release) => existsSync(join(folder, 'releases', release, file)));

const programsOf = (release) => JSON.parse(released(release, 'programs.json.br'));

function writeFiles(directory, files) {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, path)), { recursive: true });
    writeFileSync(join(directory, path), text);
  }
}

/**
 * Unpacks a project that the release's generator has created, and returns its folder, in which imports resolve to the current
 * packages. `generate-projects.mjs` names the variants.
 */
export function unpackProject(release, variant) {
  const target = join(folder, '.cache', 'projects', release, variant);
  rmSync(target, { recursive: true, force: true });
  writeFiles(target, JSON.parse(released(release, 'projects.json.br'))[variant]);
  return target;
}

/** Unpacks the programs of a release, with a `tsconfig*.json` for each project, and returns their folder. */
export function unpack(release) {
  const target = join(folder, '.cache', release);
  rmSync(target, { recursive: true, force: true });
  const programs = programsOf(release);
  writeFiles(join(target, 'src'), programs);
  // The types of the DOM and those of React conflict with other programs, so each gets a project of its own.
  const pathsWhere = (isWanted) =>
    Object.keys(programs)
      .filter(isWanted)
      .map((path) => `src/${path}`);
  const pages = pathsWhere((path) => /\/src\/(page\/|(page|draw)\.ts$)/.test(path));
  const reactImporters = pathsWhere((path) =>
    /from '(@actor\/client\/|@ai-sdk\/)?react/.test(programs[path]),
  );
  // The code blocks of a documentation page import each other, so they stay in one project.
  const withReact = reactImporters.map((path) => (path.startsWith('src/pages/') ? dirname(path) : path));
  const writeConfig = (name, config) =>
    writeFileSync(
      join(target, name),
      JSON.stringify({ extends: '../../../../tsconfig.base.json', compilerOptions, ...config }),
    );
  // The tutorial's blocks are files of a generated project, and `examples/tickets` has the same code.
  writeConfig('tsconfig.json', { exclude: ['src/pages/docs/start/tutorial', ...pages, ...withReact] });
  const lib = ['es2023', 'esnext.disposable', 'dom'];
  if (pages.length > 0)
    writeConfig('tsconfig.pages.json', { compilerOptions: { ...compilerOptions, lib }, include: pages });
  if (withReact.length > 0) writeConfig('tsconfig.react.json', { include: withReact });
  return target;
}

if (argv[1] === fileURLToPath(import.meta.url)) {
  const [first, ...rest] = argv.slice(2);
  const isRelease = releases().includes(first);
  const filters = isRelease || first === undefined ? rest : [first, ...rest];
  // The other suites run today's tests. A release that is named runs whole.
  let newerPrograms = isRelease ? {} : withEarlierNames(collectPrograms());
  for (const release of isRelease ? [first] : releases().toReversed()) {
    const programs = programsOf(release);
    // With a filter, dropping the repeated files could leave a release without tests, which Vitest reports as a failure.
    const repeated = filters.length === 0 ? repeatedTests(programs, newerPrograms) : [];
    newerPrograms = programs;
    if (!isRelease && !runsTonight(release)) continue;
    const target = unpack(release);
    const args = ['run', '--config', join(folder, 'vitest.programs.config.ts'), '--dir', target];
    args.push('--testNamePattern', `^(?!.*(${outdatedTestsOf(release).join('|')}))`);
    for (const path of repeated) rmSync(join(target, 'src', path));
    if (repeated.length > 0) args.push('--passWithNoTests');
    console.log(`Release ${release}, without ${repeated.length} test files that a later version repeats`);
    const { status } = spawnSync('vitest', [...args, ...filters], { stdio: 'inherit' });
    if (status !== 0) process.exitCode = status ?? 1;
  }
}

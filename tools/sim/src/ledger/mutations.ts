// Breaks the rules of strict workflows one at a time, to check that the ledger simulation notices.
import { fileURLToPath } from 'node:url';
import type { Catalogue, Mutation } from '../mutation-gate.ts';

const mutations: readonly Mutation[] = [
  {
    row: 'S1',
    bug: 'the function receives the error of a step that has used up its attempts',
    file: 'history/retry-delay.js',
    text: "isStrict ? 'stuck' : 'throw'",
    replacement: "'throw'",
  },
  {
    row: 'S2',
    bug: 'a step that throws a FinalError is retried',
    file: 'history/retry-delay.js',
    text: 'error instanceof FinalError ||',
    replacement: 'false ||',
  },
  {
    row: 'S3',
    bug: 'retry() takes back a final failure that the function has seen',
    file: 'history/retry.js',
    text: 'summary.retryFrom ?? entries.length',
    replacement: 'summary.retryFrom ?? 0',
  },
  {
    row: 'S4',
    bug: 'an uncaught refusal or exhausted step makes the run stuck instead of cancelling it',
    file: 'history/strict-rules.js',
    text: 'this.runApi.entryIndexOf(error) !== undefined ||',
    replacement: 'false ||',
  },
  {
    row: 'S5',
    bug: 'older code continues and undoes a run that has read a newer run.version',
    file: 'history/strict-rules.js',
    text: 'versionRead <= version',
    replacement: 'true',
  },
  {
    row: 'S6',
    bug: 'the round after run.again is not strict',
    file: 'runs/runner.js',
    text: 'strict: isStrict(history)',
    replacement: 'strict: false',
  },
  {
    row: 'S7',
    bug: 'a cancelled run does not wait for the outcome of a call',
    file: 'history/calls.js',
    text: '?.some(isInFlight) === true',
    replacement: '=== null',
  },
  {
    row: 'S8',
    bug: 'a call that has failed is undone',
    file: 'history/undo.js',
    text: '!doneIds.has(id)',
    replacement: 'false',
  },
];

export const ledgerBugs: Catalogue = {
  simulation: 'ledger',
  size: { strict: true },
  built: fileURLToPath(new URL('.', import.meta.resolve('@actor/workflow'))),
  mutations: mutations.map((mutation) => ({ ...mutation, isInPlace: true })),
  testedBugs: [],
};

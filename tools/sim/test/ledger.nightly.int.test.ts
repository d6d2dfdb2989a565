// Tests the ledger simulation's command, and checks that its rules reject ledgers that are known to be wrong.
import { describe, expect, test } from 'vitest';
import { latestRelease } from '../src/ledger/engine.ts';
import { checkHistory } from '../src/ledger/history-check.ts';
import { type Execution, Ledger, type RunRecord } from '../src/ledger/ledger.ts';
import { completionsOf } from '../src/ledger/model.ts';
import type { Block, Release, Step } from '../src/ledger/program.ts';
import { checkRun } from '../src/ledger/verdict.ts';
import { newerLedgerFeatures, sim, timeoutMs } from './command.int.ts';

const ledgerSim = (...args: readonly string[]): ReturnType<typeof sim> =>
  sim('ledger', '--workers', '1', ...args);

const release: Release = { version: 1, hasReorders: false };

const step = (line: number): Step => ({
  kind: 'step',
  line,
  name: `step ${line}`,
  isNamedByTurn: false,
  ms: 0,
  failure: undefined,
  retryMs: undefined,
  undo: undefined,
  isLimited: false,
  change: undefined,
  changedIn: 2,
  usesCachedVersion: false,
});

describe('pnpm sim ledger', { timeout: timeoutMs }, () => {
  test('the ledger simulation passes and prints a count for each kind of event', () => {
    const { status, stdout } = ledgerSim('--seeds', '6', '--without', newerLedgerFeatures);
    expect(stdout).toMatch(/^6 seeds, 0 failed\./m);
    for (const what of [
      'effects',
      'undos',
      'retries',
      'runs done',
      'runs cancelled',
      'runs cancelled by a final failure',
      'histories compared',
      'rollbacks',
      'messages consumed',
      'batches',
      'deploys',
      'crashes',
    ])
      expect(stdout).toMatch(new RegExp(`^ +[1-9]\\d* ${what}$`, 'm'));
    expect(status).toBe(0);
  });

  test('the ledger simulation passes a deploy from the latest release, its rollback and an upgrade', () => {
    const { status, stdout } = ledgerSim(
      '--release',
      latestRelease(),
      '--first-seed',
      '8',
      '--seeds',
      '6',
      '--without',
      newerLedgerFeatures,
    );
    expect(stdout).toMatch(/^6 seeds, 0 failed\./m);
    for (const what of [
      'deploys from the release',
      'rollbacks to the release',
      'upgrades',
      'upgrades that the release has blocked',
      'crashes during an upgrade',
      'rollbacks after an upgrade',
      'steps that do not await their calls',
      'calls that the function does not await',
      'undos whose refusals are caught',
    ])
      expect(stdout).toMatch(new RegExp(`^ +[1-9]\\d* ${what}$`, 'm'));
    expect(status).toBe(0);
  });

  test.each<[string, string[]]>([
    ["today's code", []],
    ['a deploy from the latest release', ['--release', latestRelease()]],
  ])('with %s, the ledger simulation passes outages, rejected messages and queued jobs', (_, args) => {
    const { status, stdout } = ledgerSim(
      '--first-seed',
      '7',
      '--seeds',
      '6',
      '--without',
      'registers,blackouts',
      ...args,
    );
    expect(stdout).toMatch(/^6 seeds, 0 failed\./m);
    for (const what of [
      'long store outages',
      'steps during which a write of their node failed',
      'rejected outbox messages, by an async interceptor',
      'rejected plain messages, by an async interceptor',
      'batched jobs with the outcome unknown',
      'unbatched jobs with the outcome stored',
      'calls of a bystander that succeeded during a fault',
    ])
      expect(stdout).toMatch(new RegExp(`^ +[1-9]\\d* ${what}$`, 'm'));
    expect(status).toBe(0);
  });

  test('an unknown feature in --without prints the list of valid features', () => {
    const { status, stderr } = sim('ledger', '--without', 'loops,cancel');
    expect(stderr).toMatch(/^There is no feature "cancel"\. The features are: .*cancels/);
    expect(status).toBe(2);
  });
});

describe('the ledger checker, given a run with one charge', () => {
  function brokenRules(change: (run: RunRecord, execution: Execution) => unknown): readonly string[] {
    const ledger = new Ledger(() => 0);
    const run = ledger.open('order', 'order', [step(1)]);
    const execution: Execution = {
      release,
      asked: new Set(['L1']),
      results: ['L1'],
      messages: [],
      emptyWaits: [],
      result: 'order L1',
    };
    run.executions.push(execution);
    run.operations.set('L1', {
      id: 'L1',
      hasUndo: true,
      failure: undefined,
      askedMs: 0,
      key: 'k',
      hasSucceeded: true,
      lastCall: { atMs: 0, outcome: 'result' },
    });
    run.end = 'done';
    change(run, execution);
    checkRun(ledger, run);
    return ledger.violations.map(({ rule }) => rule);
  }

  test('the checker accepts a correct completed run', () => {
    expect(brokenRules(() => {})).toEqual([]);
  });

  test('the checker rejects a completed run whose last execution did not request the charge', () => {
    expect(brokenRules((_, { asked }) => asked.clear())).toEqual(['done']);
  });

  test('the checker rejects a cancelled run without a refund', () => {
    expect(
      brokenRules((run) =>
        Object.assign(run, { end: 'cancelled', isCancelledByOperator: true }).cancels.add(true),
      ),
    ).toEqual(['undo']);
  });

  test('the checker rejects a run that lost an acknowledged message', () => {
    const message = { id: 'note-1', name: 'note', acknowledgedMs: 0 } as const;
    expect(brokenRules(({ messages }) => messages.push(message))).toEqual(['message']);
  });

  test('the checker rejects a run that is stuck with WORKFLOW_CHANGED although its code is unchanged', () => {
    const error = {
      name: 'WorkflowError',
      code: 'WORKFLOW_CHANGED',
      message: 'The history has another step.',
    };
    expect(brokenRules((run) => (run.status = { state: 'stuck', sinceMs: 0, error }))).toEqual(['progress']);
  });
});

describe('the model and the check of histories', () => {
  /** Opens a run whose steps have been called, each with an outcome or with a provider that is down. */
  function open(program: Block, calls: Record<string, 'result' | 'final' | 'down'> = {}) {
    const ledger = new Ledger(() => 0);
    ledger.recordRelease('worker', release);
    const run = ledger.open('order', 'order', program);
    for (const [id, outcome] of Object.entries(calls)) {
      const lastCall = { atMs: 0, ...(outcome !== 'down' && { outcome }) };
      run.operations.set(id, { id, hasUndo: false, failure: undefined, askedMs: 0, key: id, lastCall });
    }
    return { ledger, run, brokenRules: () => ledger.violations.map(({ rule }) => rule) };
  }

  test.each([
    [{ L1: 'result', L3: 'result', L4: 'result' }, ['normal', 'pending']],
    [{ L1: 'final', L2: 'result', L3: 'result' }, ['L1', 'pending']],
    [{ L1: 'down' }, ['pending']],
    [{ L1: 'down', L2: 'result' }, []],
    [{ L1: 'down', L3: 'result' }, []],
    [{ L1: 'result', L2: 'result', L3: 'result' }, []],
    [{ L1: 'result', L4: 'result' }, []],
    [{ L1: 'final', L2: 'result', L3: 'result', L4: 'result' }, []],
  ] as const)(
    'for try { L1 } catch { L2; throw } finally { L3 }; L4 with %o, the model allows %o',
    (calls, ends) => {
      const handler = { body: [step(2)], rethrows: true };
      const { run } = open([{ kind: 'try', body: [step(1)], handler, finalizer: [step(3)] }, step(4)], calls);
      expect([...completionsOf(run)].sort()).toEqual(ends);
    },
  );

  test('the model rejects a loop that collects the error of a provider that is down', () => {
    const program: Block = [{ kind: 'loop', turns: 2, form: 'final', body: [step(1)] }];
    expect(completionsOf(open(program, { 'L1.0': 'final', 'L1.1': 'result' }).run)).toContain('final');
    expect(completionsOf(open(program, { 'L1.0': 'down', 'L1.1': 'result' }).run).size).toBe(0);
  });

  test('the checker accepts no reason to remain stuck', () => {
    const { ledger, run, brokenRules } = open([step(1)], { L1: 'final' });
    run.status = { state: 'stuck', sinceMs: 0, error: { name: 'Error', message: '[injected] declined' } };
    checkRun(ledger, run);
    expect(brokenRules()).toEqual(['progress']);
  });

  test('the checker accepts a history that grows, and rejects one whose version changes', () => {
    const { ledger, run, brokenRules } = open([]);
    const entry = { kind: 'step', name: 'pay', is: 'done', atMs: 0 } as const;
    const history = { id: 'order', round: 1, beganMs: 0 };
    checkHistory(ledger, run, { ...history, entries: [] });
    checkHistory(ledger, run, { ...history, entries: [{ ...entry, version: 2 }] });
    expect(brokenRules()).toEqual([]);
    checkHistory(ledger, run, { ...history, entries: [entry] });
    expect(brokenRules()).toEqual(['history']);
  });
});

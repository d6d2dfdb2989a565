// Simulation tests that need many runs or long ones.
import { describe, expect, test } from 'vitest';
import { isFullSizeOn } from '../../../packages/testkit/test/rotation.mjs';
import type { Outcome } from '../src/job.ts';
import { expectSeedsToPass, sim, timeoutMs } from './command.int.ts';

const outcomes = (stdout: string): readonly Outcome[] =>
  stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Outcome)
    .toSorted((a, b) => a.job.seed - b.job.seed);

test(
  'a cluster seed produces the same trace with one worker and with two',
  () => {
    const range = ['cluster', '--seeds', '2', '--first-seed', '3', '--nodes', '3', '--json'];
    const [one, two] = ['1', '2'].map((workers) => outcomes(sim(...range, '--workers', workers).stdout));
    expect(one).toHaveLength(2);
    expect(two).toEqual(one);
    expect(one?.[0]?.traceHash).not.toBe(one?.[1]?.traceHash);
  },
  timeoutMs,
);

test(
  'the final comparison finds the replicas of nodes that have returned under new names',
  () => {
    expect(sim('cluster', '--seeds', '1', '--first-seed', '98765290').status).toBe(0);
  },
  timeoutMs,
);

test(
  'the gossip guarantees hold in small groups under faults',
  () => expectSeedsToPass({ first: 100, count: 30 }, 'gossip'),
  timeoutMs,
);

test(
  'ready nodes serve during a fault of five minutes',
  () => expectSeedsToPass({ first: 1, count: 12 }, 'lasting'),
  timeoutMs,
);

test(
  'only the writes that a standby or backup lacks are lost, and no copy is written',
  () => expectSeedsToPass({ first: 1, count: 20 }, 'lasting', '--copies'),
  timeoutMs,
);

test(
  'no node gives up when every Raft log takes ten seconds for each sync',
  () => {
    expect(sim('lasting', '--seeds', '1', '--first-seed', '258803995311').status).toBe(0);
  },
  timeoutMs,
);

describe('pnpm sim ledger', { timeout: timeoutMs }, () => {
  const ledgerSim = (...args: readonly string[]): ReturnType<typeof sim> =>
    sim('ledger', '--workers', '1', ...args);

  test('a ledger seed has the same trace whether it runs alone or after another seed', () => {
    const lastTrace = (...args: readonly string[]): string => {
      const lines = ledgerSim('--json', ...args)
        .stdout.trim()
        .split('\n');
      return (JSON.parse(lines.at(-1) ?? '') as Outcome).traceHash;
    };
    const alone = lastTrace('--first-seed', '7', '--seeds', '1');
    expect(alone).not.toBe('');
    expect(lastTrace('--first-seed', '6', '--seeds', '2')).toBe(alone);
  });
});

test(
  '--fresh picks new seeds and prints how to repeat them',
  () => {
    const fresh = (...args: readonly string[]): string =>
      sim('cluster', '--seeds', '1', '--nodes', '1', ...args).stdout;
    const [, first = ''] = /^Fresh seeds: .* --first-seed (\d+)$/m.exec(fresh('--fresh')) ?? [];
    expect(Number(first)).toBeGreaterThanOrEqual(1_000_000);
    expect(fresh('--first-seed', first)).toMatch(/^1 seeds, 0 failed\./m);
  },
  timeoutMs,
);

const gossipNodes = isFullSizeOn('Thursday') ? '1000' : '100';

test(
  `${gossipNodes} gossip nodes converge, and each then sends as little per minute as in a cluster of ten`,
  () => {
    const { status, stdout } = sim('gossip', '--nodes', gossipNodes, '--row', 'load');
    expect(stdout).toMatch(/^4 of 4 figures met\.$/m);
    expect(status).toBe(0);
  },
  timeoutMs,
);

describe('pnpm sim cluster', { timeout: timeoutMs }, () => {
  test.each([
    ['the final checks wait for a node that has given up its work', '659880363229'],
    ['the next owner may run the copy of a refused plain ask', '659880363093'],
  ])('%s', (_, seed) => {
    expect(sim('cluster', '--seeds', '1', '--first-seed', seed).stdout).toMatch(/^1 seeds, 0 failed\./m);
  });

  test('--workflows checks workflow results against the effects of their steps', () => {
    const { status, stdout } = sim('cluster', '--workflows', '--seeds', '1', '--nodes', '2');
    expect(stdout).toMatch(/^1 seeds, 0 failed\./m);
    expect(status).toBe(0);
  });
});

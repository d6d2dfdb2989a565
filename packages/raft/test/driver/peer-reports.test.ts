// Tests which disagreements about the leader count as two leaders.
import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { PeerReports } from '../../src/driver/peer-reports.ts';
import type { GroupReport, NodeReport } from '../../src/members/node-report.ts';

type View = Pick<GroupReport, 'term' | 'leader' | 'voters'>;

const report = (id: number, view: View): NodeReport => ({
  id,
  claim: 'running',
  runs: [],
  groups: [{ group: 0, commit: 5, ...view }],
});

/** Returns the conflict that node a reports after node b has disagreed with it for ten seconds. */
async function conflictBetween(ours: View, theirs: View): Promise<string | undefined> {
  const simulation = new Simulation({ seed: 1 });
  const reports = new PeerReports({
    nodeId: 'a',
    runtime: simulation.runtime('a'),
    logger: silentLogger,
    own: () => report(1, ours),
    electionMs: () => 2_000,
  });
  for (const nodeId of 'bc')
    reports.onLinkChange({ nodeId, incarnation: 1, address: { host: nodeId, port: 1 } }, true);
  for (let second = 0; second < 10; second += 1) {
    reports.receive('b', report(2, theirs), []);
    await simulation.advance(1_000);
  }
  return reports.conflict?.message;
}

const voters = [1, 2, 3];

test.each<[string, View, View]>([
  ['a peer that has missed an election', { term: 3, leader: 'a', voters }, { term: 2, leader: 'c', voters }],
  [
    'an election that this node has missed',
    { term: 2, leader: 'a', voters },
    { term: 3, leader: 'b', voters },
  ],
  [
    'a sole voter that was replaced',
    { term: 3, leader: 'a', voters: [1] },
    { term: 2, leader: 'c', voters: [3] },
  ],
  ['a leader that was renamed', { term: 3, leader: 'a', voters }, { term: 3, leader: 'old', voters }],
])('%s is not reported as a second leader', async (_, ours, theirs) => {
  expect(await conflictBetween(ours, theirs)).toBeUndefined();
});

test.each<[string, View, View]>([
  ['lead the same term', { term: 3, leader: 'a', voters }, { term: 3, leader: 'b', voters }],
  [
    'lead as the same sole voter',
    { term: 2, leader: 'a', voters: [1] },
    { term: 3, leader: 'c', voters: [1] },
  ],
])('two running nodes that %s are reported', async (_, ours, theirs) => {
  expect(await conflictBetween(ours, theirs)).toContain('has two leaders');
});

import type { ClusterInspection } from '@actor/cluster';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { isAllClear } from '../src/page/finding.ts';
import { buildReport } from '../src/page/report.ts';
import { workflowFindings } from '../src/page/workflows.ts';
import { WorkflowCounts } from '../src/workflow-counts.ts';

test('a snapshot is not all clear until each entity type has been checked, and its runs counted', async () => {
  const simulation = new Simulation();
  const runtime = simulation.runtime('a');
  const askConsole = (name: string) =>
    new Promise((resolve) => {
      runtime.after(2_000, () => resolve(name === 'kind' ? { messages: [{ name: 'workflow-status' }] } : 0));
    });
  const counts = new WorkflowCounts({ askConsole: askConsole as never }, runtime);
  const inspection = { nodes: [{ entities: [{ kind: 'sale' }] }] } as unknown as ClusterInspection;
  const verdicts = [];
  for (let poll = 0; poll < 3; poll += 1) {
    const workflows = await simulation.settle(counts.get(inspection));
    verdicts.push(isAllClear(workflowFindings({ workflows, hasUncheckedTypes: counts.hasUncheckedTypes })));
    await simulation.advance(2_500);
  }
  expect(verdicts).toEqual([false, false, true]);
});

test("an unknown count doesn't inherit the time for which runs have been stuck", () => {
  const stuck = buildReport({ atMs: 1_000, workflows: [{ kind: 'sale', runs: { stuck: 1 } }] });
  const { findings } = buildReport({ atMs: 9_000, workflows: [{ kind: 'sale', runs: {} }] }, stuck);
  expect(findings).toMatchObject([{ text: 'The number of stuck runs of sale is unknown', seenMs: 0 }]);
});

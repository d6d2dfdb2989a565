// One seed of `pnpm sim ledger`: generated workflows run under an operator, deploys and crashes, and the ledger of their effects is checked.
import { messageOf, stackOf } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { watchDeadlines } from './deadline-watch.ts';
import { Deployment } from './deployment.ts';
import { currentEngine, loadReleasedEngine } from './engine.ts';
import { drawFeatures, type Feature } from './features.ts';
import { driveFeeds } from './feeds.ts';
import { Ledger, violationMark } from './ledger.ts';
import { finishMaxMs, Operator } from './operator.ts';
import { programText } from './program-text.ts';
import { type Action, drawActions, drawProgram, drawSettings } from './scenario.ts';
import { checkRun } from './verdict.ts';

/** How long the operator keeps working after the last action, before the final phase starts. */
const aftermathMs = 5_000;
/** How long the last calls of a function may take after its run is done. It includes their retry. */
const lastCallsMs = 20_000;
const violationsMax = 20;
const storyMax = 300;
/** The situations that twenty seeds with a feature are all but certain to produce. */
const expectedCounts: Partial<Record<Feature, readonly string[]>> = {
  outages: [
    'short store outages',
    'long store outages',
    'steps during which a write of their node failed',
    'calls of a bystander that succeeded during a fault',
  ],
  blackouts: ['blackouts of the database', 'steps that finished during a blackout'],
  registers: [
    'views of registers',
    'calls of registers that changed nothing',
    'late writes of registers that the store accepted',
    'late writes of registers that the store rejected',
  ],
  interceptors: ['outbox', 'plain'].flatMap((kind) => [
    `rejected ${kind} messages, by a sync interceptor`,
    `rejected ${kind} messages, by an async interceptor`,
    `rejected ${kind} messages, while a step was running`,
    `rejected ${kind} messages, to a run above 2 kB`,
  ]),
};

export async function simulateLedger(job: Job): Promise<Outcome> {
  const { seed } = job;
  const features = drawFeatures(seed, job.size ?? {});
  const settings = drawSettings(seed, features);
  const release = job.size?.release;
  const engine = release === undefined ? currentEngine : await loadReleasedEngine(release);
  const actions =
    (job.schedule?.faults as readonly Action[] | undefined) ?? drawActions(seed, features, engine.isReleased);
  const simulation = new Simulation({ seed });
  const ledger = new Ledger(() => simulation.nowMs);
  const deployment: Deployment = new Deployment(simulation, ledger, { ...settings, engine }, (run) =>
    operator.onStuck(run),
  );
  const operator = new Operator({
    ...deployment.gateway,
    ledger,
    features,
    random: simulation.random('operator'),
    programOf: (root) => drawProgram(seed, features, root),
  });

  // An uncaught exception would crash a real node.
  const onUncaught = (error: unknown): void =>
    ledger.violate('process', undefined, `Uncaught exception: ${stackOf(error)}`);
  process.on('uncaughtException', onUncaught);
  try {
    await simulation.settle(deployment.idle());
    const { deadlineMs } = settings;
    if (deadlineMs !== undefined) void watchDeadlines({ ...deployment.gateway, ledger, deadlineMs });
    const { feeds, runtime } = deployment.gateway;
    const fed = feeds && driveFeeds({ feeds, ledger, runtime, random: simulation.random('feeds') });
    for (const action of actions) simulation.after(action.atMs, () => perform(action, operator, deployment));
    await simulation.advance((actions.at(-1)?.atMs ?? 0) + aftermathMs);
    await simulation.settle(deployment.heal(), { withinMs: finishMaxMs });
    const registersChecked = deployment.registers?.finish();
    const jobsChecked = deployment.jobs?.finish();
    await simulation.settle(operator.finish(), { withinMs: 10 * finishMaxMs });
    await simulation.settle(operator.checkEndNotices(), { withinMs: finishMaxMs });
    await expectToEnd(simulation, ledger, fed, 'A flooded run never ended');
    await expectToEnd(simulation, ledger, jobsChecked, 'A call for a job never returned');
    await expectToEnd(simulation, ledger, deployment.screening?.idle(), 'A rejected message never failed');
    await expectToEnd(simulation, ledger, registersChecked, 'A call of a register never returned');
    if (features.has('unawaited')) await simulation.advance(lastCallsMs);
    for (const run of ledger.runs.values()) checkRun(ledger, run);
    await simulation.settle(deployment.compareReplicas(), { withinMs: finishMaxMs });
  } catch (error) {
    onUncaught(error);
  } finally {
    process.off('uncaughtException', onUncaught);
  }

  for (const rule of new Set(ledger.violations.map((one) => one.rule)))
    ledger.count(`seeds that break "${rule}"`);
  const story = ledger.story.map(({ line }) => line);
  for (const line of story) simulation.note(line);
  const setup = `Features: ${[...features].join(', ')}. Settings: ${JSON.stringify(settings)}`;
  const { counts } = ledger;
  const faults = actions.filter((action) => !('root' in action) && action.kind !== 'wave').length;
  return {
    job: { ...job, schedule: { faults: actions } },
    traceHash: simulation.traceHash(),
    stats: { virtualMs: Math.round(simulation.nowMs), events: simulation.events, messages: 0, faults },
    counts,
    expected: [...features].flatMap((feature) => expectedCounts[feature] ?? []),
    failure: describeFailure(job, ledger, setup),
    ...(job.isTold === true && { story }),
  };
}

function perform(action: Action, operator: Operator, deployment: Deployment): void {
  if (action.kind === 'wave') deployment.jobs?.enqueueWave();
  else if ('root' in action) operator.act(action);
  else deployment.act(action);
}

async function expectToEnd(
  simulation: Simulation,
  ledger: Ledger,
  work: Promise<void> | undefined,
  failure: string,
): Promise<void> {
  if (work === undefined) return;
  await simulation
    .settle(work, { withinMs: finishMaxMs })
    .catch((error: unknown) => ledger.violate('progress', undefined, `${failure}: ${messageOf(error)}`));
}

/**
 * Describes a failed seed: its violations, and the function and events of the top-level run with the first
 * violation.
 */
function describeFailure(job: Job, { violations, story, runs }: Ledger, setup: string): string | undefined {
  const [first] = violations;
  if (first === undefined) return undefined;
  const root = first.run?.root;
  const program = [...runs.values()].find((run) => run.root === root)?.program ?? [];
  const events = story.filter((one) => one.root === undefined || one.root === root).map(({ line }) => line);
  const some = (lines: readonly string[], max: number): readonly string[] =>
    lines.length > max ? [...lines.slice(0, max), `… and ${lines.length - max} more.`] : lines;
  const found = violations.map(
    ({ rule, run, text }) => `${rule}: ${run === undefined ? '' : `${run.path}: `}${text}`,
  );
  return [
    `Seed ${job.seed} breaks ${[...new Set(violations.map(({ rule }) => rule))].join(', ')}:`,
    ...some(found, violationsMax),
    setup,
    ...(root === undefined
      ? []
      : [`The function of ${root}:`, ...programText(program).map((line) => `  ${line}`)]),
    'Events, with their virtual time in milliseconds:',
    ...excerpt(events),
    `To run it again: ${replayCommand(job)}`,
  ].join('\n  ');
}

/** Shortens a long event log to its start and the part that leads up to the first violation. */
function excerpt(events: readonly string[]): readonly string[] {
  if (events.length <= storyMax) return events;
  const end = Math.max(storyMax, events.findIndex((line) => line.includes(violationMark)) + 1);
  const [head, tail] = [events.slice(0, storyMax / 2), events.slice(end - storyMax / 2, end)];
  return [...head, ...(end > storyMax ? ['…'] : []), ...tail, '… --story prints all events.'];
}

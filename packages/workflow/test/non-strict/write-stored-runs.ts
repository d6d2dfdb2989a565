// Prints the content of `stored-runs.json`. To add a scenario, copy this folder into a built checkout of commit 4187d223,
// bundle this file there with rolldown, and run it.

import { ScenarioRun, type StoredRun } from './scenario-run.ts';
import { type Scenario, scenarios } from './scenarios.ts';

export interface Fixture extends StoredRun {
  /** The steps that 4187d223 undoes when it cancels the run. */
  readonly undone: readonly string[];
  /** The same after a retry, with the effects of that retry. */
  readonly retried: { readonly effects: readonly string[]; readonly undone: readonly string[] };
}

// A stuck run stores its stack, with the paths of this machine.
Error.stackTraceLimit = 0;

const fixtures: Record<string, Fixture> = {};
for (const [name, { body, prepare }] of Object.entries<Scenario>(scenarios)) {
  const original = new ScenarioRun(body);
  await original.deploy();
  await (prepare?.(original) ?? original.start());
  const stored = await original.copyOut();
  const cancelled = await ScenarioRun.open(body, stored);
  await cancelled.call((run) => run.cancel(), 12_000);
  const retried = await ScenarioRun.open(body, stored);
  await retried.call((run) => run.retry());
  await retried.call((run) => run.cancel(), 12_000);
  const { effects, undone } = retried;
  fixtures[name] = { ...stored, undone: cancelled.undone, retried: { effects, undone } };
}
process.stdout.write(JSON.stringify(fixtures));

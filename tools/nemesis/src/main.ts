// `pnpm nemesis`: a fault-injection test with real processes. The exit code is 0 if the run passed, 1 if it violated a
// rule, and 2 if the test itself failed or was interrupted.
import { History } from './history.ts';
import { type Options, parseOptions, usage } from './options.ts';
import { PlannedRun } from './planned/planned-run.ts';
import { Run } from './run.ts';
import { Schedule } from './schedule.ts';
import { summaryOf, violationsOf } from './summary.ts';

function parseOrExit(): readonly [Options, Schedule] {
  try {
    const options = parseOptions(process.argv.slice(2));
    return [options, new Schedule(options)];
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    console.error(`${error.message}\n\n${usage}`);
    process.exit(2);
  }
}

const [options, schedule] = parseOrExit();
const history = new History();
const run = options.plan
  ? new PlannedRun(options, options.plan, history)
  : new Run(options, schedule, history);
console.log(`Running on ${options.consensus} with --seed ${options.seed}. Logs and history: ${history.dir}`);

const ending = await new Promise<'finished' | 'interrupted' | 'broken'>((resolve) => {
  const onError = (error: unknown): void => {
    console.error(error);
    resolve('broken');
  };
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(signal, () => resolve('interrupted'));
  process.on('uncaughtException', onError);
  run.execute().then(() => resolve('finished'), onError);
});
// Ending the processes may add violations that mean nothing, so the result is taken first.
const { hasFailed } = history;
if (!options.plan) console.log(summaryOf(history));
if (hasFailed) console.log(violationsOf(history));
await run.close();

const hasPassed = ending === 'finished' && !hasFailed;
if (hasPassed) console.log('No violation.');
if (hasFailed || ending === 'broken' || options.keepsFiles) console.log(`Kept ${history.dir}`);
else history.remove();
process.exit(hasPassed ? 0 : hasFailed && ending === 'finished' ? 1 : 2);

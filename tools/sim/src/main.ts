// The command `pnpm sim`: runs simulations in worker threads. Exits 0 only if all of them pass.
import { randomInt } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { RandomStream } from '@actor/core/testkit';
import { type Job, type Outcome, simulations, type Size } from './job.ts';
import { showFigures, showGrid } from './gossip/show.ts';
import { backends, drawPlan, faultNames, roles } from './lasting/plan.ts';
import { latestRelease } from './ledger/engine.ts';
import { features, parseFeatures } from './ledger/features.ts';
import { runAll } from './pool.ts';
import { report } from './report.ts';

const usage = `Usage:
  pnpm sim cluster | gossip | raft [--seeds N] [--first-seed S | --fresh] [--nodes n] [--minutes m]
  pnpm sim cluster [--mode alone | raft | gossip | both]   by default, the seed chooses the mode
  pnpm sim cluster [--transport memory | basic]   basicTransport() over lossy packets (default: a quarter of the runs)
  pnpm sim cluster [--renewals]          nodes that leave return with an empty or copied disk (default: half of the runs)
  pnpm sim cluster | raft --images       the cluster grows from one voter, and old disk images are restored (default: some runs)
  pnpm sim cluster --observers           one or two nodes never vote (default: some runs from seed 1000)
  pnpm sim cluster | postgres --tickets  only indexed entities with reminders (default: some runs)
  pnpm sim cluster | postgres --subscriptions   only entities that expire, under load balancing, rollbacks and a wrong clock (default: some runs)
  pnpm sim cluster | postgres --transfers   only money transfers through the outbox (default: some runs)
  pnpm sim cluster --workflows           only workflows with a limit, children and cancellation (default: some runs)
  pnpm sim cluster --calls               only calls of the fetch client, through a gateway on each node (default: some runs)
  pnpm sim cluster --large               only large values, which fill the send queues (default: some runs from seed 1000)
  pnpm sim cluster --disk                tickets, subscriptions or transfers on replicatedState({ storage }), and compares the replicas
  pnpm sim bootstrap [--seeds N] [--first-seed S | --fresh] [--minutes m]     configurations and start orders of Raft nodes
  pnpm sim containment [--seeds N] [--first-seed S | --fresh] [--minutes m]   healthy users beside a troublemaker
  pnpm sim lasting [--seeds N] [--first-seed S | --fresh] [--nodes n] [--minutes m]   one fault that lasts for five minutes, or a load
  pnpm sim lasting --backend b           ${backends.join(', ')}
  pnpm sim lasting --fault f             ${faultNames.join(', ')}
  pnpm sim lasting --victim v            ${roles.join(', ')}, all
  pnpm sim lasting --seconds s           the length of the fault (default: 300, 120 for a full store, and 60 for a load)
  pnpm sim lasting --deploy              a load, a full store or a fan-out, with a rolling deploy (default: a third of them)
  pnpm sim lasting --copies              instead, a store fails over, restarts, is copied and is restored, between deploys and crashes
  pnpm sim ledger [--seeds N] [--first-seed S | --fresh] [--minutes m]   generated workflows under retries, cancels, deploys and crashes
  pnpm sim ledger --release 4187d223     the workers start on that release, get today's code, go back, and are upgraded
  pnpm sim ledger --without a,b          disables features: ${features.join(', ')}
  pnpm sim postgres [--seeds N] [--first-seed S | --fresh] [--nodes n] [--minutes m]   processes on a real PostgreSQL, in real time
  pnpm sim postgres --duplicates         a node is started twice, or restarts with a clock that is behind
  pnpm sim postgres --fast-failover      the nodes have the option fastFailover; with every fourth seed, only some do
  pnpm sim postgres --pgbouncer          the nodes connect through PgBouncer in transaction mode
  pnpm sim replay FILE                   replays the output of --json or --shrink
  pnpm sim gossip [--nodes n] [--row links]   prints each measurement with its target
  pnpm sim gossip --grid                 measures a grid of stalls, with and without Lifeguard
--fresh picks random untested seeds, and prints how to repeat them.
Ctrl+C stops and prints the results so far. A second Ctrl+C exits immediately.
Common options: [--workers w] [--shrink] [--story] [--json]`;

const options = {
  seeds: { type: 'string' },
  'first-seed': { type: 'string' },
  fresh: { type: 'boolean' },
  nodes: { type: 'string' },
  minutes: { type: 'string' },
  workers: { type: 'string' },
  row: { type: 'string' },
  mode: { type: 'string' },
  transport: { type: 'string' },
  renewals: { type: 'boolean' },
  images: { type: 'boolean' },
  observers: { type: 'boolean' },
  workflows: { type: 'boolean' },
  tickets: { type: 'boolean' },
  subscriptions: { type: 'boolean' },
  transfers: { type: 'boolean' },
  calls: { type: 'boolean' },
  large: { type: 'boolean' },
  disk: { type: 'boolean' },
  duplicates: { type: 'boolean' },
  'fast-failover': { type: 'boolean' },
  pgbouncer: { type: 'boolean' },
  release: { type: 'string' },
  without: { type: 'string' },
  backend: { type: 'string' },
  fault: { type: 'string' },
  victim: { type: 'string' },
  seconds: { type: 'string' },
  deploy: { type: 'boolean' },
  copies: { type: 'boolean' },
  grid: { type: 'boolean' },
  shrink: { type: 'boolean' },
  story: { type: 'boolean' },
  json: { type: 'boolean' },
  help: { type: 'boolean' },
} as const;

/** The range of seeds for `--fresh`. Small seeds have already been tested. */
const freshSeeds = [1_000_000, 1_000_000_000_000] as const;

async function main(): Promise<boolean> {
  const { values, positionals } = parseArgs({ allowPositionals: true, options });
  if (values.help === true) {
    console.log(usage);
    return true;
  }
  const number = <T>(
    name: 'seeds' | 'first-seed' | 'nodes' | 'minutes' | 'seconds' | 'workers',
    missing: T,
  ): number | T => {
    const text = values[name];
    const value = Number(text);
    if (!(text === undefined || value >= 0))
      throw new TypeError(`--${name} must be a non-negative number, not "${text}".`);
    return text === undefined ? missing : value;
  };
  const [command, file] = positionals;
  const simulation = simulations.find((name) => name === command);
  const isReplay = command === 'replay' && file !== undefined;
  if (positionals.length !== (isReplay ? 2 : 1) || !(isReplay || simulation !== undefined))
    throw new TypeError(`Specify one simulation: ${simulations.join(', ')}.`);
  if (values.fresh === true && values['first-seed'] !== undefined)
    throw new TypeError("--fresh and --first-seed can't be used together.");
  if (values.without !== undefined && simulation !== 'ledger')
    throw new TypeError('--without applies only to "pnpm sim ledger".');
  if (values.release !== undefined && (simulation !== 'ledger' || values.release !== latestRelease()))
    throw new TypeError(
      `--release applies only to "pnpm sim ledger", and needs the latest release, ${latestRelease()}.`,
    );
  if (values.transport !== undefined && simulation !== 'cluster')
    throw new TypeError('--transport applies only to "pnpm sim cluster".');
  if (values.disk === true && simulation !== 'cluster')
    throw new TypeError('--disk applies only to "pnpm sim cluster".');
  for (const flag of ['observers', 'large'] as const)
    if (values[flag] === true && simulation !== 'cluster')
      throw new TypeError(`--${flag} applies only to "pnpm sim cluster".`);
  if (values.duplicates === true && simulation !== 'postgres')
    throw new TypeError('--duplicates applies only to "pnpm sim postgres".');
  for (const flag of ['fast-failover', 'pgbouncer'] as const)
    if (values[flag] === true && (simulation !== 'postgres' || values.duplicates === true))
      throw new TypeError(`--${flag} applies only to "pnpm sim postgres", without --duplicates.`);
  for (const flag of ['backend', 'fault', 'victim', 'seconds', 'deploy', 'copies'] as const)
    if (values[flag] !== undefined && simulation !== 'lasting')
      throw new TypeError(`--${flag} applies only to "pnpm sim lasting".`);
  const seconds = number('seconds', undefined);
  const size = {
    ...sizeOf(number('nodes', undefined), values),
    ...(values['fast-failover'] === true && { fastFailover: true }),
    ...(values.pgbouncer === true && { pgbouncer: true }),
    ...(values.deploy === true && { deploy: true }),
    ...(seconds !== undefined && { faultsMs: seconds * 1_000 }),
  };
  // Drawing a plan rejects flags that don't fit together, before any worker starts.
  if (simulation === 'lasting') drawPlan(new RandomStream(0), size);
  const firstSeed = values.fresh === true ? randomInt(...freshSeeds) : number('first-seed', 1);
  // In JSON mode, each outcome already contains its seed.
  if (values.fresh === true && values.json !== true)
    console.log(`Fresh seeds: repeat this run with --first-seed ${firstSeed}`);
  const [workers, isTold] = [number('workers', 2), values.story === true];
  if (simulation === 'gossip' && values.grid === true) return showGrid({ seed: firstSeed });
  if (simulation === 'gossip' && values.seeds === undefined && values.minutes === undefined)
    return showFigures({ seed: firstSeed, nodes: number('nodes', 1_000), row: values.row });
  const minutes = number('minutes', undefined);
  const seeds = number('seeds', minutes === undefined ? 50 : Infinity);
  const jobs =
    simulation === undefined
      ? [{ ...readJob(file ?? ''), isTold }].values()
      : generateJobs({ simulation, seed: firstSeed, isTold, size }, seeds, minutes);
  return report(runAll(jobs, workers), { isShrinking: values.shrink === true, isJson: values.json === true });
}

const sizeOf = (
  nodes: number | undefined,
  {
    mode,
    transport,
    renewals,
    images,
    observers,
    tickets,
    subscriptions,
    workflows,
    transfers,
    calls,
    large,
    disk,
    duplicates,
    release,
    without,
    backend,
    fault,
    victim,
    copies,
  }: Omit<Size, 'nodes' | 'without'> & {
    readonly without?: string;
  },
): Size => ({
  ...(nodes === undefined ? {} : { nodes }),
  ...(mode === undefined ? {} : { mode }),
  ...(transport === undefined ? {} : { transport }),
  ...(renewals === undefined ? {} : { renewals }),
  ...(images === undefined ? {} : { images }),
  ...(observers === undefined ? {} : { observers }),
  ...(tickets === undefined ? {} : { tickets }),
  ...(subscriptions === undefined ? {} : { subscriptions }),
  ...(workflows === undefined ? {} : { workflows }),
  ...(transfers === undefined ? {} : { transfers }),
  ...(calls === undefined ? {} : { calls }),
  ...(large === undefined ? {} : { large }),
  ...(disk === undefined ? {} : { disk }),
  ...(duplicates === undefined ? {} : { duplicates }),
  ...(release === undefined ? {} : { release }),
  ...(without === undefined ? {} : { without: parseFeatures(without) }),
  ...(backend === undefined ? {} : { backend }),
  ...(fault === undefined ? {} : { fault }),
  ...(victim === undefined ? {} : { victim }),
  ...(copies === undefined ? {} : { copies }),
});

function* generateJobs(first: Job, seeds: number, minutes = Infinity): Generator<Job> {
  const untilMs = performance.now() + minutes * 60_000;
  let isInterrupted = false;
  process.once('SIGINT', () => (isInterrupted = true));
  for (let { seed } = first; seed < first.seed + seeds; seed += 1) {
    if (isInterrupted || performance.now() >= untilMs) return;
    yield { ...first, seed };
  }
}

/** Reads a job from a file that contains either a job or an outcome. */
function readJob(file: string): Job {
  const found = JSON.parse(readFileSync(file, 'utf8')) as Job | Pick<Outcome, 'job'>;
  return 'job' in found ? found.job : found;
}

try {
  process.exitCode = (await main()) ? 0 : 1;
} catch (error) {
  if (!(error instanceof TypeError)) throw error;
  console.error(`${error.message}\n${usage}`);
  process.exitCode = 2;
}

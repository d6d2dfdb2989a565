// Restarts three nodes one at a time while clients use them through a load balancer, and prints what the
// clients observed. Exits with code 1 if a message was lost or duplicated, or a stream failed. Timings are
// reported but don't affect the exit code.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Child } from '../child.ts';
import { load, machine } from '../machine.ts';
import { cacheDir } from '../on-disk.ts';
import type { BalancerRequest } from './balancer.ts';
import { Nodes } from './nodes.ts';
import { type Histories, type Phase, phaseTable, checkRun } from './report.ts';
import { User } from './user.ts';

const text = { type: 'string' } as const;
const flag = { type: 'boolean' } as const;
const options = {
  clients: text,
  rooms: text,
  /** The interval between one client's messages. */
  'every-ms': text,
  /** The duration of the phases without a restart, and the pause between restarts. */
  'calm-ms': text,
  'drain-ms': text,
  'streams-max': text,
  /** The listen backlog of the balancer and the nodes. */
  backlog: text,
  /** Stops nodes with SIGKILL instead of SIGTERM. */
  kill: flag,
  /** Keeps the nodes' logs and data after the run. */
  keep: flag,
};

function exitWithUsage(why: string): never {
  const all = Object.entries(options).map(([name, option]) => `[--${name}${option === text ? ' <n>' : ''}]`);
  console.error(`${why}\nUsage: pnpm bench rolling ${all.join(' ')}`);
  return process.exit(2);
}

function parseCommandLine() {
  try {
    return parseArgs({ options }).values;
  } catch (error) {
    return exitWithUsage((error as Error).message);
  }
}

const values = parseCommandLine();
function integerOption(name: keyof typeof options): number | undefined {
  const value = values[name];
  if (value === undefined) return undefined;
  return /^[1-9]\d*$/.test(String(value))
    ? Number(value)
    : exitWithUsage(`--${name} must be a positive integer.`);
}
const [clients, rooms] = [integerOption('clients') ?? 500, integerOption('rooms') ?? 100];
const [everyMs, calmMs] = [integerOption('every-ms') ?? 5_000, integerOption('calm-ms') ?? 5_000];
const settings = {
  streamsMax: integerOption('streams-max'),
  backlog: integerOption('backlog'),
  drainMs: integerOption('drain-ms'),
};
const waitTimeoutMs = 30_000;

const phases: Phase[] = [];
function startPhase(name: string): void {
  console.error(`… ${name}`);
  phases.push({ name, startMs: performance.now(), ...nodes.times() });
}

async function waitUntil(isDone: () => boolean): Promise<void> {
  for (const endMs = performance.now() + waitTimeoutMs; !isDone() && performance.now() < endMs;)
    await pause(100);
}

/**
 * Sends messages at a steady rate without waiting for replies. Returns a function that stops sending and
 * waits for the pending calls.
 */
function startSending(users: readonly User[]): () => Promise<unknown> {
  const startMs = performance.now();
  const sending: Promise<void>[] = [];
  const timer = setInterval(() => {
    for (let at = sending.length; at < ((performance.now() - startMs) / everyMs) * clients; at += 1) {
      const isAsk = (Math.floor(at / clients) + (at % clients)) % 2 === 0;
      sending.push((users[at % clients] as User).send(isAsk ? 'ask' : 'reliable tell'));
    }
  }, 10);
  return () => (clearInterval(timer), Promise.all(sending));
}

async function readHistories(users: readonly User[]): Promise<Histories> {
  const read = async ({ key, room }: User): Promise<[string, string[]]> => {
    const lines = await room.ask.history(undefined, { timeoutMs: waitTimeoutMs });
    return [key, lines.map(({ id }) => id)];
  };
  return new Map(await Promise.all(users.slice(0, rooms).map(read)));
}

async function runRollingRestart(url: string): Promise<boolean> {
  startPhase('connecting');
  const users = Array.from({ length: clients }, (_, at) => new User(url, `user-${at}`, `room-${at % rooms}`));
  await waitUntil(() => users.every(({ client }) => client.status === 'open'));
  const endSending = startSending(users);
  await pause(calmMs);
  startPhase('calm');
  await pause(calmMs);
  for (const self of nodes.webPorts.keys()) {
    startPhase(`restart ${self + 1}`);
    await nodes.stop(self, values.kill === true ? 'SIGKILL' : 'SIGTERM');
    await nodes.start(self);
    await pause(calmMs);
  }
  await endSending();
  startPhase('checking');
  console.log(`\n${phaseTable(phases, users)}\n`);
  const histories = await readHistories(users);
  const hasAll = ({ key, lines }: User): boolean => lines.length >= (histories.get(key)?.length ?? 0);
  await waitUntil(() => users.every((user) => user.streamFailure !== undefined || hasAll(user)));
  const { text: said, isRight } = checkRun(users, histories);
  console.log(said);
  await Promise.all(users.map(({ client }) => client.close()));
  return isRight;
}

console.log(machine());
console.log(`${clients} clients in ${rooms} rooms; each sends a message every ${everyMs} ms.`);
const loadBefore = load();
await mkdir(cacheDir, { recursive: true });
const dir = await mkdtemp(`${cacheDir}rolling-`);
const nodes = await Nodes.create({ ...settings, dir });
setInterval(() => nodes.times(), 500).unref();
const balancer = new Child<BalancerRequest, number>(new URL('balancer.js', import.meta.url));
try {
  await Promise.all(nodes.webPorts.map((_, self) => nodes.start(self)));
  const port = await balancer.ask({ kind: 'start', ports: nodes.webPorts, backlog: settings.backlog });
  process.exitCode = (await runRollingRestart(`ws://127.0.0.1:${port}/actors`)) ? 0 : 1;
} finally {
  await Promise.all([balancer.kill(), ...nodes.webPorts.map((_, self) => nodes.stop(self, 'SIGKILL'))]);
}
if (values.keep === true) console.log(`The logs of the nodes are in ${dir}.`);
else await rm(dir, { recursive: true });
console.log(`Load average: ${loadBefore} at the start, ${load()} at the end.`);

// Measures `replicatedState()` on disk: the CPU time of a save, and a cluster whose states exceed its heaps.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as pause } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Child } from '../child.ts';
import { formatNumber } from '../figure.ts';
import { freePorts } from '../free-ports.ts';
import { load, machine } from '../machine.ts';
import { cacheDir } from '../on-disk.ts';
import { formatTable } from '../table.ts';
import type { LargeRequest, LargeResponse, MemberOptions } from './member.ts';

type Member = Child<LargeRequest, LargeResponse>;

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    /** The size of the cluster's states. The run needs about six times as much free disk space. */
    gigabytes: { type: 'string', default: '5' },
    /** Divides the sizes by 500, as a smoke test. */
    quick: { type: 'boolean', default: false },
  },
});
const scale = values.quick ? 1 / 500 : 1;
const readyMaxMs = 900_000;
const members = new Set<Member>();

async function start(options: MemberOptions): Promise<Member> {
  const member: Member = new Child(new URL('member.js', import.meta.url));
  members.add(member);
  await member.ask({ kind: 'start', ...options });
  return member;
}

/** Waits until the node is ready, and has the state with this number, if given. */
async function waitUntilServing(member: Member, at?: number): Promise<void> {
  for (const endMs = performance.now() + readyMaxMs; performance.now() < endMs; await pause(20)) {
    if (!(await member.ask({ kind: 'status' })).isReady) continue;
    const read = await member.ask({ kind: 'read', at: at ?? 0 }).catch(() => undefined);
    if (read === undefined) continue;
    if (at === undefined || read.foundBytes !== undefined) return;
    throw new Error(`A ready node lacks the state ${at}.`);
  }
  throw new Error(`A node was not ready within ${readyMaxMs / 1_000} s.`);
}

async function fill(member: Member, count: number): Promise<void> {
  for (let left = count; left > 0; left -= 5_000)
    await member.ask({ kind: 'add', count: Math.min(left, 5_000) });
}

async function measureSaves(dir: string): Promise<string> {
  const stores = [
    { title: 'memory, 100 MB', isOnDisk: false, count: 50_000 },
    { title: 'memory, 250 MB', isOnDisk: false, count: 125_000 },
    { title: 'disk, 100 MB', isOnDisk: true, count: 50_000 },
    { title: 'disk, 250 MB', isOnDisk: true, count: 125_000 },
    { title: 'disk, 1 GB', isOnDisk: true, count: 500_000 },
  ];
  // All rounds together write a whole multiple of each memory store, so they include its share of snapshots.
  const [rounds, savesPerRound] = [25, 10_000 * scale];
  const running: { readonly title: string; readonly member: Member }[] = [];
  for (const { title, isOnDisk, count } of stores) {
    const ports = await freePorts(1);
    const port = ports[0] as number;
    const member = await start({ port, ports, dir: `${dir}/${port}`, isOnDisk, stateBytes: 2_000 });
    await waitUntilServing(member);
    await fill(member, count * scale);
    running.push({ title, member });
  }
  // Snapshots and commits continue between a member's rounds, so its CPU time is read only before and after all of them.
  const cpuTimesMs = (): Promise<number[]> =>
    Promise.all(running.map(async ({ member }) => (await member.ask({ kind: 'status' })).cpuMs));
  const before = await cpuTimesMs();
  for (let round = 0; round < rounds; round += 1)
    for (const { member } of running) await member.ask({ kind: 'change', count: savesPerRound });
  const costsUs = (await cpuTimesMs()).map(
    (ms, at) => ((ms - (before[at] as number)) * 1_000) / (rounds * savesPerRound),
  );
  return formatTable(
    ['a save of 2 kB on one node', 'CPU time, µs', '÷ memory, 100 MB'],
    costsUs.map((us, at) => [
      running[at]?.title ?? '',
      formatNumber(us),
      formatNumber(us / (costsUs[0] as number)),
    ]),
  );
}

async function measureCluster(dir: string): Promise<string> {
  const stateBytes = 20_000;
  const count = Math.ceil((Number(values.gigabytes) * 1e9 * scale) / stateBytes);
  const allPorts = await freePorts(4);
  const startAt = (self: number): Promise<Member> =>
    start({
      port: allPorts[self] as number,
      ports: allPorts.slice(0, 3),
      dir: `${dir}/${self}`,
      isOnDisk: true,
      stateBytes,
    });
  const secondsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const startMs = performance.now();
    await work();
    return (performance.now() - startMs) / 1_000;
  };
  const [writer, second, killed] = await Promise.all([startAt(0), startAt(1), startAt(2)]);
  await Promise.all([writer, second, killed].map((member) => waitUntilServing(member)));
  const fillSeconds = await secondsOf(() => fill(writer, count));

  const statuses = [await killed.ask({ kind: 'status' })];
  await killed.kill();
  const running = [writer, second];
  const join = async (self: number): Promise<void> => {
    const member = await startAt(self);
    running.push(member);
    await waitUntilServing(member, count - 1);
  };
  const restartSeconds = await secondsOf(() => join(2));

  const progress = { hasJoined: false, saves: 0 };
  const write = async (): Promise<void> => {
    for (; !progress.hasJoined; progress.saves += 50)
      await Promise.all([writer.ask({ kind: 'change', count: 50 }), pause(250)]);
  };
  const [joinSeconds] = await Promise.all([
    secondsOf(() => join(3)).finally(() => (progress.hasJoined = true)),
    write(),
  ]);
  for (const member of running) statuses.push(await member.ask({ kind: 'status' }));
  const highest = (key: 'peakHeapBytes' | 'peakBufferBytes' | 'retries'): number =>
    Math.max(...statuses.map((status) => status[key]));
  return formatTable(
    [`three nodes, ${count.toLocaleString('en-US')} states of 20 kB`, ''],
    [
      ['time to fill, s', formatNumber(fillSeconds)],
      ['restart after a kill, until a read, s', formatNumber(restartSeconds)],
      ['a new member catches up, s', formatNumber(joinSeconds)],
      ['saves per second meanwhile', formatNumber(progress.saves / joinSeconds)],
      ['saves that were retried', String(highest('retries'))],
      ['highest heap of any node, MB', formatNumber(highest('peakHeapBytes') / 1e6)],
      ['highest buffers of any node, MB', formatNumber(highest('peakBufferBytes') / 1e6)],
    ],
  );
}

const parts: Readonly<Record<string, (dir: string) => Promise<string>>> = {
  saves: measureSaves,
  cluster: measureCluster,
};
if (positionals.some((name) => !Object.hasOwn(parts, name)) || !(Number(values.gigabytes) > 0)) {
  console.error('Usage: pnpm bench large [saves|cluster]… [--gigabytes <n>] [--quick]');
  process.exit(2);
}
console.log(machine());
const loadBefore = load();
await mkdir(cacheDir, { recursive: true });
for (const [name, measure] of Object.entries(parts)) {
  if (positionals.length > 0 && !positionals.includes(name)) continue;
  const dir = await mkdtemp(`${cacheDir}large-`);
  try {
    console.log(`\n${await measure(dir)}`);
  } finally {
    await Promise.all([...members].map((member) => member.kill()));
    await rm(dir, { recursive: true });
  }
}
console.log(`\nLoad average: ${loadBefore} at the start, ${load()} at the end.`);

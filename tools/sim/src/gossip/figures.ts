// Measures each performance target of gossip membership.
import type { NodeId } from '@actor/core';
import { type Profile, profiles } from '../../../../packages/gossip/dist/core/index.js';
import { detect } from './detection.ts';
import { type Figure, seconds } from './figure.ts';
import { Group } from './group.ts';
import { mean, median, quantile } from './sample.ts';
import { falseDeaths, type StallOptions, trueDeathMs } from './stalls.ts';
import { measureTraffic, rates } from './traffic.ts';
import { Views } from './views.ts';

export interface FigureOptions {
  readonly seed: number;
  /** The size of the groups that use the `lan` profile. */
  readonly nodes: number;
}

type Measurement = Omit<Figure, 'profile'>;

const timeoutMs = 300_000;

/**
 * The measurements by name. `lan` groups have the requested size, unless the target is defined for 1,000
 * nodes: the join traffic of a larger group doesn't fit in one process.
 */
export const measures: Readonly<Record<string, (options: FigureOptions) => Iterable<Figure>>> = {
  load: onBothProfiles(load, (nodes) => nodes, 10),
  bandwidth: ({ nodes, ...options }) => withProfile('lan', bandwidth(options, 'lan', Math.min(nodes, 1_000))),
  crash: onBothProfiles(crash, (nodes) => nodes, 10),
  stall: onBothProfiles(stall, () => 128, 128),
  links: ({ nodes, ...options }) => withProfile('lan', links(options, 'lan', Math.min(nodes, 1_000))),
  bootstrap: onBothProfiles(bootstrap, (nodes) => Math.min(nodes, 1_000) * 2, 100),
  partition: onBothProfiles(partition, (nodes) => Math.min(nodes, 1_000), 100),
  restart: onBothProfiles(restart, (nodes) => Math.min(nodes, 1_000), 100),
  state: ({ nodes, ...options }) => withProfile('lan', state(options, 'lan', Math.min(nodes, 1_000))),
};

type Measured = Omit<FigureOptions, 'nodes'>;
type Measure = (options: Measured, profile: 'lan' | 'actor', nodes: number) => Iterable<Measurement>;

/** Runs a measurement on a large group with the `lan` profile and a small group with the `actor` profile. */
function onBothProfiles(measure: Measure, large: (nodes: number) => number, small: number) {
  return function* ({ nodes, ...options }: FigureOptions): Iterable<Figure> {
    yield* withProfile('lan', measure(options, 'lan', large(nodes)));
    yield* withProfile('actor', measure(options, 'actor', small));
  };
}

function* withProfile(profile: Profile, cells: Iterable<Measurement>): Iterable<Figure> {
  for (const cell of cells) yield { profile, ...cell };
}

function groupOf({ seed }: Measured, profile: Profile): Group {
  const settings = profiles[profile];
  return new Group({ seed, settings, isConnected: profile === 'actor' });
}

function convergedGroupOf(options: Measured, profile: Profile, nodes: number): Group {
  const group = groupOf(options, profile);
  group.assemble(nodes);
  group.pass(10_000);
  return group;
}

function* load(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const periodMs = profiles[profile].probeIntervalMs;
  const group = convergedGroupOf(options, profile, nodes);
  const idle = measureTraffic(group, 40);
  const packets = (idle.packets * periodMs) / 1_000;
  yield {
    claim: `packets per node and protocol period when idle, ${nodes} nodes`,
    target: '≤ 2.2 packets',
    measured: `${packets.toFixed(2)} packets`,
    isMet: packets <= 2.2,
  };
  const bytes = (mean(idle.sentBytes) * periodMs) / 1_000;
  yield {
    claim: `bytes per node and protocol period when idle, including digests, ${nodes} nodes`,
    target: '≤ 2 KB',
    measured: `${bytes.toFixed(0)} B`,
    isMet: bytes <= 2_000,
  };
}

function* crash(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const isLan = profile === 'lan';
  const group = convergedGroupOf(options, profile, nodes);
  const found = detect(group, isLan ? 100 : 300, Math.max(1, Math.round(nodes / 50)));
  const knownMs = found.deadMs.map((ms, index) => ms + (found.spreadMs[index] ?? 0));
  const isLarge = nodes > 1_000;
  const [suspectedMaxMs, deadMaxMs] = isLan ? [2_100, isLarge ? 18_500 : 14_500] : [1_100, 3_000];
  const [lastMaxMs, last, lastMs] = isLan
    ? [isLarge ? 2_800 : 2_200, 'first dead declaration until all survivors know', found.spreadMs]
    : [4_000, 'crash until all survivors know', knownMs];
  yield timeMeasurement(
    `crash to first suspicion, mean, ${nodes} nodes`,
    mean(found.suspectedMs),
    suspectedMaxMs,
  );
  yield timeMeasurement(
    `crash to first dead declaration, median, ${nodes} nodes`,
    median(found.deadMs),
    deadMaxMs,
  );
  yield timeMeasurement(`${last}, p99, ${nodes} nodes`, quantile(lastMs, 0.99), lastMaxMs);
}

function* bandwidth(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const group = convergedGroupOf(options, profile, nodes);
  const victims = group.random.shuffle(group.nodes).slice(0, 10);
  const { sentBytes, receivedBytes } = measureTraffic(group, 60, (second) => {
    if (second === 0) for (const { nodeId } of victims) group.crash(nodeId);
  });
  const sides = [rates(sentBytes), rates(receivedBytes)];
  yield {
    claim: `bandwidth per node while 10 of ${nodes} crash: mean, p99 and max, sent and received`,
    target: '≤ 0.7, 6.5 and 8 KB/s',
    measured: `${sides.map((side) => side.map((rate) => rate.toFixed(2)).join(', ')).join(' and ')} KB/s`,
    isMet: sides.every(([average, p99, max]) => average <= 0.7 && p99 <= 6.5 && max <= 8),
  };
}

/** The points of the stall grid at which plain SWIM produces false positives. */
const stallCases = {
  lan: [
    [4, 16_000],
    [16, 16_000],
    [32, 8_000],
  ],
  actor: [
    [1, 4_000],
    [8, 4_000],
    [32, 8_000],
  ],
} as const;

function* stall({ seed }: Measured, profile: 'lan' | 'actor'): Iterable<Measurement> {
  const common = { seed, settings: profiles[profile] };
  const how: StallOptions['how'] = profile === 'lan' ? 'deaf' : 'blocked';
  const [on, off] = [true, false].map((hasLifeguard): StallOptions => {
    return { ...common, how, hasLifeguard, isConnected: profile === 'actor' };
  }) as [StallOptions, StallOptions];
  const deaths = [on, off].map((each) =>
    stallCases[profile].reduce((sum, [stalled, forMs]) => sum + falseDeaths(each, stalled, forMs), 0),
  ) as [number, number];
  yield {
    claim: 'false positives while other members stall, with and without Lifeguard, 128 nodes',
    target: '0 with Lifeguard',
    measured: deaths.join(' and '),
    isMet: deaths[0] === 0,
  };
  const ratio = trueDeathMs(on) / trueDeathMs(off);
  yield {
    claim: 'ratio of crash detection time with Lifeguard to without, 128 nodes',
    target: '≤ 1.3',
    measured: ratio.toFixed(2),
    isMet: ratio <= 1.3,
  };
}

/**
 * Measures stability when 1% of nodes have bad links: first packet loss, then intermittent outages (Suresh et
 * al., "Rapid", figures 9 and 10).
 */
function* links(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const faults: readonly (readonly [string, (group: Group, bad: ReadonlySet<NodeId>) => Group['passes']])[] =
    [
      [
        '80 % loss at 1 %',
        (group, bad) => (from, to) =>
          !(bad.has(from.nodeId) || bad.has(to.nodeId)) || group.random.chance(0.2),
      ],
      [
        '20 s outages every 40 s at 1 %',
        (group, bad) => {
          const sinceMs = group.nowMs;
          return (_, to) => !bad.has(to.nodeId) || Math.floor((group.nowMs - sinceMs) / 20_000) % 2 === 1;
        },
      ],
    ];
  for (const [what, passes] of faults) {
    const group = convergedGroupOf(options, profile, nodes);
    const bad = new Set(
      group.random
        .shuffle(group.nodes)
        .slice(0, Math.ceil(nodes / 100))
        .map(({ nodeId }) => nodeId),
    );
    const healthy = group.nodes.filter(({ nodeId }) => !bad.has(nodeId));
    const views = new Views(group, healthy);
    let [removed, returns] = [0, 0];
    group.onEvent = (observer, event) => {
      views.see(observer, event);
      if (event.kind === 'declared-dead' || bad.has(observer.nodeId)) return;
      if (event.kind === 'member-dead' && !bad.has(event.member.nodeId)) removed += 1;
      if (event.kind === 'member-up') returns += 1;
    };
    group.passes = passes(group, bad);
    group.pass(60_000);
    views.begin();
    returns = 0;
    group.pass(120_000);
    const { agreement } = views;
    yield {
      claim: `${what} of ${nodes} nodes: healthy nodes removed; view agreement after 60 s; rejoins per faulty node`,
      target: '0; ≥ 99 %; ≤ 1',
      measured: `${removed}; ${(agreement * 100).toFixed(1)} %; ${(returns / healthy.length / bad.size).toFixed(1)}`,
      isMet: removed === 0 && agreement >= 0.99 && returns <= healthy.length * bad.size,
    };
  }
}

function* bootstrap(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const group = groupOf(options, profile);
  group.form(nodes);
  const maxMs = profile === 'lan' ? 45_000 : 3_000;
  yield measureConvergence(`convergence time when ${nodes} nodes start together with one seed`, group, maxMs);
}

function* partition(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const group = convergedGroupOf(options, profile, nodes);
  const ids = group.random.shuffle(group.nodes).map(({ nodeId }) => nodeId);
  const half = new Set(ids.slice(0, nodes / 2));
  group.passes = (from, to) => half.has(from.nodeId) === half.has(to.nodeId);
  group.pass(600_000);
  group.passes = () => true;
  const maxMs = profile === 'lan' ? 30_000 : 10_000;
  yield measureConvergence(
    `convergence time after a 10-minute partition of ${nodes} nodes heals`,
    group,
    maxMs,
  );
}

function* restart(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const group = groupOf(options, profile);
  const ids = Array.from({ length: nodes }, (_, index) => `node-${index + 1}`);
  for (const id of ids) group.start(id, 1_000_000, ids.slice(0, 1));
  group.until(() => group.isConverged, timeoutMs);
  group.pass(10_000);
  for (const id of ids.slice(nodes / 10)) group.start(id, 1, group.random.shuffle(ids).slice(0, 3));
  yield measureConvergence(
    `convergence time after 90 % of ${nodes} nodes restart with older incarnations`,
    group,
    10_000,
  );
}

function measureConvergence(claim: string, group: Group, maxMs: number): Measurement {
  return timeMeasurement(
    claim,
    group.until(() => group.isConverged, timeoutMs),
    maxMs,
  );
}

function timeMeasurement(claim: string, ms: number, maxMs: number): Measurement {
  return { claim, target: `≤ ${seconds(maxMs)}`, measured: seconds(ms), isMet: ms <= maxMs };
}

function* state(options: Measured, profile: Profile, nodes: number): Iterable<Measurement> {
  const group = convergedGroupOf(options, profile, nodes);
  const tookMs: number[] = [];
  for (let time = 1; time <= 20; time += 1) {
    const writtenMs = group.nowMs;
    group.onEntry = () => tookMs.push(group.nowMs - writtenMs);
    const writer = group.random.pick(group.nodes);
    const value = new Uint8Array(100);
    const stamp = { time: time * 4_096_000_000_000, writer: writer.nodeId };
    writer.gossip.write(group.nowMs, {
      kind: 'entry',
      type: 'register',
      map: 'm',
      key: 'k',
      by: '',
      ...stamp,
      value,
    });
    group.flush(writer);
    group.pass(5_000);
  }
  const p99 = quantile(tookMs, 0.99);
  yield {
    claim: `a write reaches ${nodes} nodes, p99`,
    target: '≤ 2 s',
    measured: `${seconds(p99)}, ${tookMs.length} of ${nodes * 20}`,
    isMet: p99 <= 2_000 && tookMs.length === nodes * 20,
  };
}

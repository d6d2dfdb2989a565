// Which shards go from busy hosts to others: pure, from what was measured. Each step lowers the higher load of two hosts by a good part of what
// it moves, so the way back is never a step. A shard that is too heavy for any other host stays, and its neighbours go.

export interface Carried {
  readonly kind: string;
  readonly number: number;
  /** At its owner. */
  readonly load: number;
  /** The hosts that may own it. */
  readonly takers: ReadonlySet<number>;
}

export interface Carrier {
  readonly id: number;
  /** The lowest and the highest of its last loads: what a host gives is judged by the one, and what it takes by the other. */
  readonly low: number;
  readonly high: number;
  /** Those that may move, the heaviest first. */
  readonly shards: readonly Carried[];
}

export interface Relief {
  readonly shard: Carried;
  readonly from: number;
  readonly to: number;
}

export interface ReliefOptions {
  readonly minLoad: number;
  /** What work that takes 1 at the one host takes at the other. */
  readonly factor: (from: number, to: number) => number;
}

/** Of one plan, in the whole cluster. */
export const reliefsMax = 64;
/** A host gives only to hosts of whose load it has so many times as much. */
export const tolerance = 1.15;
/** No shard leaves a host unless that host gets rid of so much of its load. */
const gainMin = 0.04;
/** The same for a trade, which moves more than it gains. */
const tradeGainMin = 0.12;
/** So many shards of a host are tried for a trade, with so many other hosts. */
const tradesMax = 4;

/** A host, as it will be after the moves so far. */
interface Planned {
  readonly id: number;
  low: number;
  high: number;
  readonly shards: Set<Carried>;
}

interface Giver {
  readonly host: Planned;
  readonly before: number;
  readonly takers: readonly Planned[];
}

export function relieve(carriers: readonly Carrier[], options: ReliefOptions): readonly Relief[] {
  const hosts = carriers.map((carrier): Planned => ({ ...carrier, shards: new Set(carrier.shards) }));
  const givers: readonly Giver[] = hosts
    .filter(({ low }) => low >= options.minLoad)
    .map((host) => ({
      host,
      before: host.low,
      takers: hosts.filter(({ high }) => host.low > high * tolerance),
    }))
    .filter(({ takers }) => takers.length > 0);
  const plans = new Map(givers.map((giver) => [giver, [] as Relief[]]));
  const open = new Set(givers);
  for (let left = reliefsMax; left > 0 && open.size > 0;) {
    const giver = [...open].reduce((one, other) => (other.host.low > one.host.low ? other : one));
    const step = shed(giver, options) ?? trade(giver, left, options);
    if (step === undefined) open.delete(giver);
    for (const { shard, from, to } of step ?? []) {
      from.shards.delete(shard);
      add(from, -shard.load);
      add(to, shard.load * options.factor(from.id, to.id));
      plans.get(giver)?.push({ shard, from: from.id, to: to.id });
      left -= 1;
    }
  }
  // A plan that was cut short is a part of one that is worth it.
  const isWorth = (giver: Giver): boolean =>
    open.has(giver) || giver.host.low <= giver.before * (1 - gainMin);
  return [...plans].flatMap(([giver, reliefs]) => (isWorth(giver) ? reliefs : []));
}

type Step = readonly { readonly shard: Carried; readonly from: Planned; readonly to: Planned }[];

function add(host: Planned, load: number): void {
  host.low += load;
  host.high += load;
}

/** The heaviest shard that another host has room for. */
function shed({ host: from, takers }: Giver, { factor }: ReliefOptions): Step | undefined {
  const factors = takers.map(({ id }) => factor(from.id, id));
  for (const shard of from.shards) {
    let best: Planned | undefined;
    let least = from.low - shard.load / 2;
    for (const [place, to] of takers.entries()) {
      const after = to.high + shard.load * (factors[place] ?? 1);
      if (after < least && shard.takers.has(to.id)) [best, least] = [to, after];
    }
    if (best !== undefined) return [{ shard, from, to: best }];
  }
  return undefined;
}

/** Where only heavy shards are left: one of them, for lighter ones of the other host. */
function trade({ host: from, takers }: Giver, movesMax: number, { factor }: ReliefOptions): Step | undefined {
  const most = from.low * (1 - tradeGainMin);
  const partners = takers.toSorted((one, other) => one.high - other.high).slice(0, tradesMax);
  for (const shard of [...from.shards].slice(0, tradesMax))
    for (const to of partners) {
      if (!shard.takers.has(to.id)) continue;
      const step = [{ shard, from, to }];
      const back = factor(to.id, from.id);
      let [here, there] = [from.low - shard.load, to.high + shard.load * factor(from.id, to.id)];
      for (const other of to.shards) {
        if (there <= most || step.length >= movesMax) break;
        if (!other.takers.has(from.id) || here + other.load * back > most) continue;
        step.push({ shard: other, from: to, to: from });
        [here, there] = [here + other.load * back, there - other.load];
      }
      if (Math.max(here, there) <= most) return step;
    }
  return undefined;
}

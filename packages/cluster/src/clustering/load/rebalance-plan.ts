// Plans shard moves from busy hosts to less busy ones, as a pure function of the measured loads. A shard
// moves only if both hosts then have clearly less load than the busy host had before. That keeps a later plan
// from moving the shard back. If a shard would overload every other host, it stays, and the other shards of
// its host move instead.

export interface MovableShard {
  readonly type: string;
  readonly number: number;
  /** The shard's load, as measured on its current owner. */
  readonly load: number;
  /** The ids of the hosts that may own the shard. */
  readonly targets: ReadonlySet<number>;
}

export interface MeasuredHost {
  readonly id: number;
  /**
   * The lowest of the host's recent load measurements. It is the cautious estimate when deciding whether the
   * host should give shards away.
   */
  readonly low: number;
  readonly high: number;
  /** The shards that may move, heaviest first. */
  readonly shards: readonly MovableShard[];
}

export interface RebalanceMove {
  readonly shard: MovableShard;
  readonly from: number;
  readonly to: number;
}

export interface RebalanceOptions {
  readonly minLoad: number;
  /** Returns how many times longer the same work takes on the host `to` than on the host `from`. */
  readonly factor: (from: number, to: number) => number;
}

/** The maximum number of moves in one plan, across the whole cluster. */
export const rebalanceMovesMax = 64;
/**
 * The load ratio above which two hosts count as unbalanced. A host gives shards only to hosts whose load is
 * lower than its own by more than this factor.
 */
export const imbalanceRatio = 1.15;
/** The minimum fraction of its load that a host must shed for its moves to be worthwhile. */
const loadReductionMin = 0.04;
/**
 * The minimum fraction of its load that a host must shed by swapping shards with another host. It is higher
 * than for one-way moves, because a swap disrupts more shards for the same gain.
 */
const swapLoadReductionMin = 0.12;
/** The number of shards, and of partner hosts, that are tried for a swap. */
const swapCandidatesMax = 4;

/** A host's projected state after the moves planned so far. */
interface ProjectedHost {
  readonly id: number;
  low: number;
  high: number;
  readonly shards: Set<MovableShard>;
}

interface SourceHost {
  readonly host: ProjectedHost;
  readonly before: number;
  readonly targets: readonly ProjectedHost[];
}

export function planRebalance(
  measuredHosts: readonly MeasuredHost[],
  options: RebalanceOptions,
): readonly RebalanceMove[] {
  const hosts = measuredHosts.map((measured): ProjectedHost => ({
    ...measured,
    shards: new Set(measured.shards),
  }));
  const sources: readonly SourceHost[] = hosts
    .filter(({ low }) => low >= options.minLoad)
    .map((host) => ({
      host,
      before: host.low,
      targets: hosts.filter(({ high }) => host.low > high * imbalanceRatio),
    }))
    .filter(({ targets }) => targets.length > 0);
  const plans = new Map(sources.map((source) => [source, [] as RebalanceMove[]]));
  const open = new Set(sources);
  for (let left = rebalanceMovesMax; left > 0 && open.size > 0;) {
    const source = [...open].reduce((one, other) => (other.host.low > one.host.low ? other : one));
    const step = planSingleMove(source, options) ?? planSwap(source, left, options);
    if (step === undefined) open.delete(source);
    for (const { shard, from, to } of step ?? []) {
      from.shards.delete(shard);
      addLoad(from, -shard.load);
      addLoad(to, shard.load * options.factor(from.id, to.id));
      plans.get(source)?.push({ shard, from: from.id, to: to.id });
      left -= 1;
    }
  }
  // Drop a host's moves if they reduce its load too little. Keep them if planning stopped at the move limit,
  // because the next plan adds more.
  const isWorthwhile = (source: SourceHost): boolean =>
    open.has(source) || source.host.low <= source.before * (1 - loadReductionMin);
  return [...plans].flatMap(([source, moves]) => (isWorthwhile(source) ? moves : []));
}

type RebalanceStep = readonly {
  readonly shard: MovableShard;
  readonly from: ProjectedHost;
  readonly to: ProjectedHost;
}[];

function addLoad(host: ProjectedHost, load: number): void {
  host.low += load;
  host.high += load;
}

/** Returns a move of the heaviest shard that another host has capacity for. */
function planSingleMove(
  { host: from, targets }: SourceHost,
  { factor }: RebalanceOptions,
): RebalanceStep | undefined {
  const factors = targets.map(({ id }) => factor(from.id, id));
  for (const shard of from.shards) {
    let best: ProjectedHost | undefined;
    let least = from.low - shard.load / 2;
    for (const [index, to] of targets.entries()) {
      const after = to.high + shard.load * (factors[index] ?? 1);
      if (after < least && shard.targets.has(to.id)) [best, least] = [to, after];
    }
    if (best !== undefined) return [{ shard, from, to: best }];
  }
  return undefined;
}

/**
 * Returns a swap of one heavy shard for lighter shards of another host. It is used when no single shard can
 * move.
 */
function planSwap(
  { host: from, targets }: SourceHost,
  movesMax: number,
  { factor }: RebalanceOptions,
): RebalanceStep | undefined {
  const loadMax = from.low * (1 - swapLoadReductionMin);
  const partners = targets.toSorted((one, other) => one.high - other.high).slice(0, swapCandidatesMax);
  for (const shard of [...from.shards].slice(0, swapCandidatesMax))
    for (const to of partners) {
      if (!shard.targets.has(to.id)) continue;
      const step = [{ shard, from, to }];
      const back = factor(to.id, from.id);
      let [sourceLoad, targetLoad] = [from.low - shard.load, to.high + shard.load * factor(from.id, to.id)];
      for (const other of to.shards) {
        if (targetLoad <= loadMax || step.length >= movesMax) break;
        if (!other.targets.has(from.id) || sourceLoad + other.load * back > loadMax) continue;
        step.push({ shard: other, from: to, to: from });
        [sourceLoad, targetLoad] = [sourceLoad + other.load * back, targetLoad - other.load];
      }
      if (Math.max(sourceLoad, targetLoad) <= loadMax) return step;
    }
  return undefined;
}

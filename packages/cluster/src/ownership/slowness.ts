// How slow each host is, compared with the others. Entities are hashed into shards, so a message costs about the same in most shards of a kind:
// where the median shard takes twice as long for one, the host is half as fast. A few shards with costly messages don't move a median.

import { mean, type ShardLoad } from '../load/load-report.ts';

/** A median of fewer says nothing about the host. */
const shardsMin = 5;
/** Hosts that differ by less are taken for alike: no shard moves for so small a gain. */
const alikeFactor = 1.25;
const factorMax = 8;

/** One kind at one host. */
interface Sample {
  readonly host: number;
  /** The logarithm of the median time of a message. */
  readonly time: number;
  readonly load: number;
}

export class Slowness {
  /** Logarithms; 0 is a usual host. A host keeps its figure while it has too few shards for a new one. */
  readonly #known = new Map<number, number>();

  has(host: number): boolean {
    return this.#known.has(host);
  }

  /** What work that takes 1 at the one host takes at the other. */
  factor(from: number, to: number): number {
    const factor = Math.exp((this.#known.get(to) ?? 0) - (this.#known.get(from) ?? 0));
    if (factor < alikeFactor && factor > 1 / alikeFactor) return 1;
    return Math.min(factorMax, Math.max(1 / factorMax, factor));
  }

  /** @param reports - the latest of each host that there is */
  learn(reports: ReadonlyMap<number, readonly ShardLoad[]>): void {
    for (const host of this.#known.keys()) if (!reports.has(host)) this.#known.delete(host);
    const seen = new Map<number, { sum: number; weight: number }>();
    for (const samples of samplesOf(reports)) {
      if (samples.length < 2) continue;
      const known = samples.filter(({ host }) => this.#known.has(host));
      const usual = mean((known.length > 0 ? known : samples).map((one) => one.time - this.#of(one.host)));
      for (const { host, time, load } of samples) {
        const { sum, weight } = seen.get(host) ?? { sum: 0, weight: 0 };
        seen.set(host, { sum: sum + (time - usual) * load, weight: weight + load });
      }
    }
    for (const [host, { sum, weight }] of seen)
      this.#known.set(host, mean([sum / weight, this.#known.get(host) ?? sum / weight]));
  }

  #of(host: number): number {
    return this.#known.get(host) ?? 0;
  }
}

/** Those of each kind together. */
function samplesOf(reports: ReadonlyMap<number, readonly ShardLoad[]>): Iterable<readonly Sample[]> {
  const samples = new Map<string, Sample[]>();
  for (const [host, shards] of reports) {
    const kinds = new Map<string, { readonly times: number[]; load: number }>();
    for (const [kind, , load, msEach] of shards) {
      if (msEach === 0 || load === 0) continue;
      const all = kinds.get(kind) ?? { times: [], load: 0 };
      kinds.set(kind, all);
      all.times.push(msEach);
      all.load += load;
    }
    for (const [kind, { times, load }] of kinds) {
      if (times.length < shardsMin) continue;
      const time = Math.log(times.sort((one, other) => one - other)[times.length >> 1] ?? 1);
      samples.set(kind, [...(samples.get(kind) ?? []), { host, time, load }]);
    }
  }
  return samples.values();
}

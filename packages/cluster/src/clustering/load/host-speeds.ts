// Estimates the relative speed of the hosts. Entities are hashed into shards, so a message costs about the
// same in most shards of an entity type. If a host's median shard takes twice as long per message, the host
// is half as fast. The median ignores a few shards with expensive messages.

import { mean, type ShardLoad } from './load-report.ts';

/**
 * The minimum number of measured shards of one entity type that a host needs for its speed to be estimated
 * from their median.
 */
const measuredShardsMin = 5;
/**
 * Hosts whose speeds differ by less than this factor count as equal, so that no shard moves for such a small
 * gain.
 */
const equalSpeedRatioMax = 1.25;
const slowdownFactorMax = 8;

/** The measurement of one entity type on one host. */
interface SpeedSample {
  readonly host: number;
  /** The logarithm of the median processing time per message. */
  readonly time: number;
  readonly load: number;
}

export class HostSpeeds {
  /**
   * The natural logarithm of each host's slowdown factor, where 0 means average speed. A host keeps its last
   * value while it has too few busy shards for a new estimate.
   */
  readonly #logarithmicSlowdownByHost = new Map<number, number>();

  /** Returns how many times longer the same work takes on the host `to` than on the host `from`. */
  slowdownFactor(from: number, to: number): number {
    const factor = Math.exp(this.#logarithmicSlowdownOf(to) - this.#logarithmicSlowdownOf(from));
    if (factor < equalSpeedRatioMax && factor > 1 / equalSpeedRatioMax) return 1;
    return Math.min(slowdownFactorMax, Math.max(1 / slowdownFactorMax, factor));
  }

  /** Updates the estimates. @param reports - The latest shard loads of every current host. */
  update(reports: ReadonlyMap<number, readonly ShardLoad[]>): void {
    for (const host of this.#logarithmicSlowdownByHost.keys())
      if (!reports.has(host)) this.#logarithmicSlowdownByHost.delete(host);
    const seen = new Map<number, { sum: number; weight: number }>();
    for (const samples of collectSpeedSamples(reports)) {
      if (samples.length < 2) continue;
      const known = samples.filter(({ host }) => this.#logarithmicSlowdownByHost.has(host));
      const baseline = mean(
        (known.length > 0 ? known : samples).map((one) => one.time - this.#logarithmicSlowdownOf(one.host)),
      );
      for (const { host, time, load } of samples) {
        const { sum, weight } = seen.get(host) ?? { sum: 0, weight: 0 };
        seen.set(host, { sum: sum + (time - baseline) * load, weight: weight + load });
      }
    }
    for (const [host, { sum, weight }] of seen)
      this.#logarithmicSlowdownByHost.set(
        host,
        mean([sum / weight, this.#logarithmicSlowdownByHost.get(host) ?? sum / weight]),
      );
  }

  #logarithmicSlowdownOf(host: number): number {
    return this.#logarithmicSlowdownByHost.get(host) ?? 0;
  }
}

/** Returns the samples of all hosts, grouped by entity type. */
function collectSpeedSamples(
  reports: ReadonlyMap<number, readonly ShardLoad[]>,
): Iterable<readonly SpeedSample[]> {
  const samples = new Map<string, SpeedSample[]>();
  for (const [host, shards] of reports) {
    const types = new Map<string, { readonly times: number[]; load: number }>();
    for (const [type, , load, msEach] of shards) {
      if (msEach === 0 || load === 0) continue;
      const all = types.get(type) ?? { times: [], load: 0 };
      types.set(type, all);
      all.times.push(msEach);
      all.load += load;
    }
    for (const [type, { times, load }] of types) {
      if (times.length < measuredShardsMin) continue;
      const time = Math.log(times.sort((one, other) => one - other)[times.length >> 1] ?? 1);
      samples.set(type, [...(samples.get(type) ?? []), { host, time, load }]);
    }
  }
  return samples.values();
}

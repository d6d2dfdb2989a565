// Records the recent errors of one protocol's actors, for inspection. The limit applies per message name, so
// that one frequently failing message doesn't evict the others.

/**
 * An error that a handler, hook or timer threw. Expected errors that were thrown with `refuse` are not
 * included.
 */
export interface Failure {
  readonly protocol: string;
  /**
   * The name of the message. It is undefined for a hook such as `onStart`, a timer callback, or the failure
   * of a child.
   */
  readonly message: string | undefined;
  /** The actor's address. */
  readonly actor: string;
  /** The address of the entity that the actor is, or is a descendant of. */
  readonly entity: string | undefined;
  /** The time of the failure, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  readonly error: unknown;
}

/** The failures of one handler, without a long gap between any two. */
interface FailureSeries {
  readonly sinceMs: number;
  /** The handler's number of successes before the first failure. */
  readonly okBefore: number;
  readonly count: number;
  readonly last: Failure;
}

const failuresPerMessageMax = 20;
/** A series ends after this time without a failure. */
const seriesGapMs = 300_000;
/** A series that has fewer failures, or is shorter, doesn't show that the handler keeps failing. */
const seriesFailuresMin = 3;
const seriesMinMs = 5_000;

export class RecentFailures {
  last: Failure | undefined;
  /** The failures by message name, oldest first. */
  readonly #failuresByMessageName = new Map<string | undefined, Failure[]>();
  readonly #seriesByMessageName = new Map<string, FailureSeries>();

  add(failure: Failure): void {
    const recent = this.#failuresByMessageName.get(failure.message) ?? [];
    if (recent.push(failure) > failuresPerMessageMax) recent.shift();
    this.#failuresByMessageName.set(failure.message, recent);
    this.last = failure;
  }

  /** Adds the failure of a handler to its series. `okCount` is that handler's number of successes so far. */
  addToSeries(message: string, last: Failure, okCount: number): void {
    const series = this.#seriesByMessageName.get(message);
    this.#seriesByMessageName.set(
      message,
      series !== undefined && last.atMs - series.last.atMs < seriesGapMs
        ? { ...series, count: series.count + 1, last }
        : { sinceMs: last.atMs, okBefore: okCount, count: 1, last },
    );
  }

  /** Returns the series of the handlers that keep failing, with their message names. */
  ongoingSeries(wallMs: number): readonly (readonly [string, FailureSeries])[] {
    return [...this.#seriesByMessageName].filter(
      ([, { count, sinceMs, last }]) =>
        count >= seriesFailuresMin && last.atMs - sinceMs >= seriesMinMs && wallMs - last.atMs < seriesGapMs,
    );
  }

  all(): readonly Failure[] {
    return [...this.#failuresByMessageName.values()].flat();
  }
}

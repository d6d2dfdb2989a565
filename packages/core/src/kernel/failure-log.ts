// Logs the failures of the application's code and of its writes. If the same code keeps failing, only some failures are
// logged in full, and the others are counted. Those also go to the debug level, where `testCluster` finds them.

import { LogThrottle } from '../async/log-throttle.ts';
import type { Logger } from '../runtime/logger.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import { workObservers } from './work-observer.ts';

interface FailureFields {
  readonly entities?: string | undefined;
  readonly entity?: string | undefined;
  readonly method?: string | undefined;
  readonly view?: string | undefined;
  readonly err: unknown;
  readonly [name: string]: unknown;
}

/** The failures since the last line. */
interface Suppressed {
  readonly count: number;
  readonly logCount: () => void;
  /** Logs the count if no further failure follows. */
  readonly timer: Timer;
}

const intervalMinMs = 1_000;
const intervalMaxMs = 60_000;

export class FailureLog {
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #throttle: LogThrottle;
  readonly #suppressed = new Map<string, Suppressed>();

  constructor(runtime: Runtime, logger: Logger) {
    this.#runtime = runtime;
    this.#logger = logger;
    this.#throttle = new LogThrottle(runtime, intervalMinMs, intervalMaxMs);
  }

  /** @param source - identifies the code, such as a protocol's handler. It must come from a fixed set. */
  report(source: string, fields: FailureFields, text: string, level: 'warn' | 'error' = 'warn'): void {
    const { entities: type, entity: id, method, view, err: error } = fields;
    workObservers.get(this.#runtime)?.onFailure({ type, id, at: method ?? view, error });
    this.log(this.#logger, source, fields, text, level);
  }

  /** Logs a failure like `report`, but doesn't make a rehearsal fail. The application may have handled it. */
  log(logger: Logger, source: string, fields: object, text: string, level: 'warn' | 'error' = 'warn'): void {
    const key = `${source}: ${text}`;
    const suppressed = this.#takeCount(key);
    let isLogged = false;
    this.#throttle.run(key, () => {
      isLogged = true;
      logger[level](suppressed === 0 ? fields : { ...fields, suppressed }, text);
    });
    if (isLogged) return;
    logger.debug({ ...fields, suppressedLevel: level }, text);
    const logCount = (): void =>
      this.#logger.warn({ source, suppressed: this.#takeCount(key) }, `suppressed repeats of "${text}"`);
    const timer = this.#runtime.after(intervalMinMs, logCount);
    this.#suppressed.set(key, { count: suppressed + 1, logCount, timer });
  }

  flush(): void {
    for (const { logCount } of this.#suppressed.values()) logCount();
  }

  #takeCount(key: string): number {
    const { count = 0, timer } = this.#suppressed.get(key) ?? {};
    timer?.cancel();
    this.#suppressed.delete(key);
    return count;
  }
}

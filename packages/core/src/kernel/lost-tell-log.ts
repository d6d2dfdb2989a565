// Warns about tells that were lost for a reason that usually means a mistake in the application. The caller of an
// ask gets an error, but the sender of a tell may learn nothing.

import { LogThrottle } from '../async/log-throttle.ts';
import type { DeadLetter, DeadLetterReason } from '../contract/dead-letter.ts';
import { aboutEntity, type Logger } from '../runtime/logger.ts';
import type { Runtime } from '../runtime/runtime.ts';

const intervalMinMs = 10_000;
const intervalMaxMs = 600_000;

const explanations: Readonly<Partial<Record<DeadLetterReason, string>>> = {
  'no-such-actor':
    "no actor is at the recipient's address; unless the actor has stopped or its group is empty, check its name, and that the address of another node starts with a scheme such as tcp://",
  'unknown-message': "the recipient has no handler for it; check the message's name",
  'no-route':
    'the node has not started, or this system is not part of a cluster; await start() before sending',
};

export class LostTellLog {
  readonly #logger: Logger;
  readonly #throttle: LogThrottle;

  constructor(runtime: Runtime, logger: Logger) {
    this.#logger = logger;
    this.#throttle = new LogThrottle(runtime, intervalMinMs, intervalMaxMs);
  }

  /**
   * Logs a dead letter if it points to a mistake. Each reason is throttled separately.
   * @param hasStarted - whether the system has ever been connected to a cluster, which logs missing routes itself
   */
  report({ message, recipient, sender, reason }: DeadLetter, hasStarted: boolean): void {
    const explanation = explanations[reason];
    if (explanation === undefined || (reason === 'no-route' && hasStarted)) return;
    this.#throttle.run(reason, (suppressed) =>
      this.#logger.warn(
        { method: message.name, recipient, sender, reason, suppressed, ...aboutEntity(recipient) },
        `a message was dropped because ${explanation}`,
      ),
    );
  }
}

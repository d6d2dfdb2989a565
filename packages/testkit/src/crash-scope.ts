// Implements `test.withCrashes`: it runs the test's action, restarts the nodes if they crash at a write, and waits until
// the action's consequences are stored. The test's assertions follow outside the scope, so no crash can skip them.

import { ActorError, systemRuntime } from '@actor/core';
import type { CrashInjector } from './crash-points.ts';
import { isInterruption } from './error-log.ts';
import { type CrashReport, withCrashesOptions, type WithCrashesOptions } from './test-handle.ts';
import type { TestNodes } from './test-nodes.ts';
import { readQueues } from './waiting-messages.ts';

/** One call of the test's action. */
interface Attempt {
  /** True once the action has used `test.app` or one of its refs. */
  isOnNode: boolean;
  hasCrashed: boolean;
  /** Stops waiting for the action. */
  readonly end: () => void;
}

/** This exceeds the 43 minutes for which a failing message is retried. */
const deliveryTimeoutMs = 3_600_000;
const queuePollMs = 1_000;

export class CrashScope {
  readonly #injector: CrashInjector;
  readonly #nodes: TestNodes;
  readonly #sleep: (ms: number) => Promise<void>;
  readonly #attempts = systemRuntime().asyncContext<Attempt>();

  constructor(injector: CrashInjector, nodes: TestNodes, sleep: (ms: number) => Promise<void>) {
    this.#injector = injector;
    this.#nodes = nodes;
    this.#sleep = sleep;
  }

  /** Records that the calling code uses a node. Returns false if that code is an action that a crash has ended. */
  enterNode(): boolean {
    const attempt = this.#attempts.get();
    if (attempt === undefined) return true;
    attempt.isOnNode = true;
    if (attempt.hasCrashed) attempt.end();
    return !attempt.hasCrashed;
  }

  async run(action: () => unknown, options: WithCrashesOptions | undefined): Promise<CrashReport> {
    const { rerun, waitMs } = withCrashesOptions.read(options);
    this.#nodes.requireOwnStores();
    let end!: () => void;
    const ended = new Promise<void>((resolve) => (end = resolve));
    const attempt: Attempt = { isOnNode: false, hasCrashed: false, end };
    let restart: Promise<void> | undefined;
    const kill = (): void => {
      attempt.hasCrashed = true;
      restart = this.#nodes.crash(undefined);
      // The action may still be waiting for a client, so the failure of a start is only thrown later.
      restart.catch(() => {});
      if (attempt.isOnNode) end();
    };
    await this.#injector.during(kill, async () => {
      const result = this.#attempts.run(attempt, async () => action());
      await Promise.race([result, ended]).catch((error: unknown) => {
        if (!attempt.hasCrashed || !isInterruption(error)) throw error;
      });
      await this.#settle(waitMs, () => attempt.hasCrashed);
      if (!attempt.hasCrashed) return;
      await restart;
      if (rerun) await action();
      await this.#settle(waitMs, () => false);
    });
    // The application may have hosted another type meanwhile.
    this.#nodes.requireOwnStores();
    const { deadLetters } = await readQueues(this.#nodes.stores);
    return { crash: attempt.hasCrashed ? this.#injector.crash : undefined, deadLetters };
  }

  /** Sleeps for `waitMs`, and then until no outbox message waits. */
  async #settle(waitMs: number, hasCrashed: () => boolean): Promise<void> {
    for (let leftMs = waitMs; leftMs > 0 && !hasCrashed(); leftMs -= queuePollMs)
      await this.#sleep(Math.min(leftMs, queuePollMs));
    for (let waitedMs = 0; !hasCrashed(); waitedMs += queuePollMs) {
      const { receivers } = await readQueues(this.#nodes.stores);
      if (receivers.length === 0) return;
      if (waitedMs >= deliveryTimeoutMs) throw undeliveredError(receivers);
      await this.#sleep(queuePollMs);
    }
  }
}

const undeliveredError = (receivers: readonly string[]): ActorError =>
  new ActorError(
    'ACTOR_ASSERTION',
    `Outbox messages are still waiting for ${receivers.join(', ')} after a simulated hour. Check that host() hosts each receiver's entity type, and that the receiver can start.`,
  );

// Generates the calls of users and troublemakers, until it is stopped.
import { pause } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { Deployment, Handles } from './deployment.ts';

export const range = (length: number): readonly number[] => Array.from({ length }, (_, at) => at);

export class Traffic {
  readonly deployment: Deployment;
  readonly handles: Handles;
  readonly random: RandomStream;
  #isStopped = false;

  constructor(deployment: Deployment, random: RandomStream) {
    this.deployment = deployment;
    this.handles = deployment.handles;
    this.random = random;
  }

  sleep(ms: number): Promise<void> {
    return pause(this.deployment.runtime, ms);
  }

  /** Starts calls at random times, without waiting for earlier ones. Resolves when all have ended. */
  async atRate(perSecond: number, call: (at: number) => Promise<unknown>): Promise<void> {
    const calls: Promise<unknown>[] = [];
    while (!this.#isStopped) {
      calls.push(call(calls.length));
      await this.sleep(this.random.exponential(1_000 / perSecond));
    }
    await Promise.all(calls);
  }

  /** Runs callers that each start a call when their previous one has ended. Resolves when all have ended. */
  async inLoops(callers: number, call: (caller: number) => Promise<unknown>): Promise<void> {
    const loop = async (caller: number): Promise<void> => {
      while (!this.#isStopped) await call(caller);
    };
    await Promise.all(range(callers).map(loop));
  }

  stop(): void {
    this.#isStopped = true;
  }
}

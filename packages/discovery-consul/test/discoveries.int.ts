// Creates discoveries that use a real agent, in real time.

import { setTimeout } from 'node:timers/promises';
import { systemRuntime, type NodeId } from '@actor/core';
import type { Discovery } from '@actor/core/plugin';
import { realTime } from '@actor/core/testkit';
import { consul, type ConsulOptions } from '../src/index.ts';
import { nodeOf, warningLogger } from './observers.ts';

const runtime = systemRuntime();
export const time: ReturnType<typeof realTime> = realTime(runtime, { withinMs: 40_000 });

/** The address is required, so that no test connects to the default one. */
export type TestOptions = ConsulOptions & { readonly address: string; readonly clusterName?: string };

/** A long timeout lets the tests pass on a busy machine. */
const timing = { requestTimeoutMs: 20_000 };

export class Discoveries {
  readonly warnings: string[] = [];
  readonly #made: Discovery[] = [];

  make(nodeId: NodeId, { clusterName = 'shop', ...options }: TestOptions): Discovery {
    const context = { clusterName, nodeId, runtime, logger: warningLogger(this.warnings) };
    const discovery = consul({ ...timing, ...options })(context);
    this.#made.push(discovery);
    return discovery;
  }

  async registered(nodeId: NodeId, options: TestOptions): Promise<Discovery> {
    const discovery = this.make(nodeId, options);
    await discovery.start();
    await discovery.register(nodeOf(nodeId));
    return discovery;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#made.splice(0).map((discovery) => discovery.stop({ deadlineMs: 20_000 })));
    this.warnings.length = 0;
  }
}

/** Polls an asynchronous condition. */
export async function until(isTrue: () => Promise<boolean>, what: string): Promise<void> {
  const deadlineMs = runtime.monotonicMs() + 40_000;
  while (!(await isTrue())) {
    if (runtime.monotonicMs() > deadlineMs) throw new Error(`Timed out waiting until ${what}.`);
    await setTimeout(20);
  }
}

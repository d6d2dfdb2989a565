// Simulated worker threads. Each is a separate system on the simulated clock, and receives cloned messages
// like a real thread.
import type { Actor, Runtime } from '@actor/core';
import type { Thread, ThreadOptions, Threads } from '@actor/core/plugin';
import { type WorkerConfig, WorkerActorHost } from '../../src/threads/worker-actor-host.ts';
import type { Batch } from '../../src/threads/frames.ts';

export class SimulatedThreads implements Threads {
  readonly spare = 2;
  /** Terminates the most recently started thread, as `process.exit` would. */
  lose: (reason: string) => void = () => {};
  started = 0;
  readonly #runtime: Runtime;
  readonly #actor: Actor;

  constructor(runtime: Runtime, actor: Actor) {
    this.#runtime = runtime;
    this.#actor = actor;
  }

  canLoad(): boolean {
    return true;
  }

  start({ data, onMessage, onLost }: ThreadOptions): Thread {
    const runtime = this.#runtime;
    const config = structuredClone(data) as WorkerConfig;
    let host: WorkerActorHost | undefined;
    let hasEnded = false;
    const later = (body: () => void): void =>
      runtime.macrotask(() => {
        if (!hasEnded) body();
      });
    const post = (batch: Batch, moved: readonly ArrayBuffer[]): void => {
      const copy = structuredClone(batch, { transfer: [...moved] });
      later(() => onMessage(copy));
    };
    later(() => (host = new WorkerActorHost(config, this.#actor, { runtime, post })));
    this.started += 1;
    const end = (): void => void (hasEnded = true);
    const lose = (reason: string): void => {
      end();
      onLost(new Error(reason));
    };
    this.lose = lose;
    return {
      post: (message, moved) => {
        const copy = structuredClone(message, { transfer: [...moved] }) as Batch;
        later(() => host?.receiveBatch(copy));
      },
      hold: () => {},
      end,
    };
  }
}

// Runs each contender and workload in its own process, so that they share no garbage, timers or inline
// caches.
import { Child, replyTimeoutMs, serve } from './child.ts';
import { type Assignment, type PreparedWorkload, type Sample, type WarmUp, warmUpMaxMs } from './workload.ts';

type Request =
  | { readonly kind: 'enter'; readonly assignment: Assignment }
  | { readonly kind: 'round'; readonly roundMs: number }
  | { readonly kind: 'stop' };

/** The parent's handle to a contender's process. */
export class ContenderProcess {
  readonly #child: Child<Request, Sample>;

  constructor(module: URL, nodeFlags: readonly string[], launcher?: readonly string[]) {
    this.#child = new Child(module, nodeFlags, launcher);
  }

  async enter(assignment: Assignment): Promise<WarmUp> {
    const timeoutMs = warmUpMaxMs + replyTimeoutMs;
    return { completed: 0, wanted: 0, ...(await this.#child.ask({ kind: 'enter', assignment }, timeoutMs)) };
  }

  round(roundMs: number): Promise<Sample> {
    return this.#child.ask({ kind: 'round', roundMs });
  }

  stop(): Promise<void> {
    return this.#child.stop();
  }
}

/**
 * Runs in the contender's process: sets up the requested workload, and runs its rounds until the parent says
 * to stop.
 */
export function serveBenchmark(enter: (assignment: Assignment) => Promise<PreparedWorkload>): void {
  let entry: PreparedWorkload | undefined;
  serve<Request, Sample>(async (request) => {
    switch (request.kind) {
      case 'enter':
        entry = await enter(request.assignment);
        return entry.warmUp ?? {};
      case 'round':
        if (entry === undefined) throw new Error('A round was requested before the workload was set up.');
        return entry.round(request.roundMs);
      case 'stop':
        await entry?.stop();
        return {};
    }
  });
}

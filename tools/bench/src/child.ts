// A request-response channel to a child process, which handles one request at a time.
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

type Reply<Result> = { readonly answer: Result } | { readonly error: string };

/** The request timeout, which is long enough to fill a database. */
export const replyTimeoutMs = 180_000;

/** The parent's handle to a child process. The child exits after a `stop` request. */
export class Child<Request extends { readonly kind: string }, Result> {
  readonly #process: ChildProcess;

  /** @param launcher - a command line that ends by executing the one that is appended to it */
  constructor(module: URL, execArgv: readonly string[] = [], launcher: readonly string[] = []) {
    const [execPath, ...launcherArgs] = [...launcher, process.execPath];
    this.#process = fork(module, { execPath, execArgv: [...launcherArgs, ...process.execArgv, ...execArgv] });
  }

  get hasEnded(): boolean {
    return this.#process.exitCode !== null || this.#process.signalCode !== null;
  }

  /** True if the process has ended for any reason other than SIGKILL. */
  get hasExited(): boolean {
    return this.hasEnded && this.#process.signalCode !== 'SIGKILL';
  }

  async ask(request: Request, timeoutMs = replyTimeoutMs): Promise<Result> {
    const child = this.#process;
    if (!child.connected) throw new Error('The child process has already exited.');
    const answered = new AbortController();
    const { signal } = answered;
    // Kill the child on timeout, because a late reply would be mistaken for the reply to the next request.
    let hasTimedOut = false;
    const timer = setTimeout(() => (hasTimedOut = child.kill('SIGKILL')), timeoutMs);
    try {
      const answer = once(child, 'message', { signal });
      const stop = once(child, 'exit', { signal });
      child.send(request);
      const [reply] = (await Promise.race([answer, stop])) as [Reply<Result> | number | null];
      if (hasTimedOut)
        throw new Error(
          `The child process did not reply to "${request.kind}" within ${timeoutMs / 1_000} s.`,
        );
      if (reply === null || typeof reply === 'number')
        throw new Error('The child process exited before it replied.');
      if ('error' in reply) throw new Error(reply.error);
      return reply.answer;
    } finally {
      clearTimeout(timer);
      answered.abort();
    }
  }

  /**
   * Stops the child gracefully, so that it can write its profile and stop its own children. Kills it after
   * five seconds.
   */
  async stop(): Promise<void> {
    const child = this.#process;
    if (this.hasEnded) return;
    const exited = once(child, 'exit');
    const timer = setTimeout(() => child.kill('SIGKILL'), 5_000);
    child.send({ kind: 'stop' });
    await exited;
    clearTimeout(timer);
  }

  async kill(): Promise<void> {
    if (this.hasEnded) return;
    const exited = once(this.#process, 'exit');
    this.#process.kill('SIGKILL');
    await exited;
  }
}

/** Handles the parent's requests in the child process. */
export function serve<Request extends { readonly kind: string }, Result>(
  answer: (request: Request) => Promise<Result>,
): void {
  process.on('message', (request: Request) => {
    const isLast = request.kind === 'stop';
    answer(request).then(
      (value) => {
        if (isLast) process.exit();
        process.send?.({ answer: value } satisfies Reply<Result>);
      },
      (error: unknown) => {
        if (isLast) process.exit(1);
        process.send?.({
          error: error instanceof Error ? error.message : String(error),
        } satisfies Reply<Result>);
      },
    );
  });
  // Exit when the parent process exits.
  process.on('disconnect', () => process.exit());
}

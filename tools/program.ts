// Runs an application as a child process, so that tests can check its output and exit code.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';

/** Options for running a file with a specific working directory and environment. */
export interface StartOptions {
  /** The program that runs `file`. The default is this Node.js. */
  readonly executable?: string | undefined;
  /** The options of the executable, which precede `file`. */
  readonly execArgv?: readonly string[];
  readonly file: string;
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  /** Whether the process gets its own process group. */
  readonly detached?: boolean | undefined;
}

export class Program {
  readonly process: ChildProcess;
  output = '';

  constructor(start: string | StartOptions, ...args: readonly string[]) {
    const {
      executable = process.execPath,
      execArgv = [],
      file,
      ...where
    } = typeof start === 'string' ? { file: start } : start;
    const argv = [...execArgv, file, ...args];
    this.process = spawn(executable, argv, { ...where, stdio: ['ignore', 'pipe', 'pipe'] });
    const append = (chunk: Buffer): void => void (this.output += chunk.toString());
    this.process.stdout?.on('data', append);
    this.process.stderr?.on('data', append);
  }

  /** Resolves when the output contains the text. Rejects if the process exits first. */
  async says(text: string): Promise<void> {
    while (!this.output.includes(text)) {
      if (this.#hasEnded) throw new Error(`The process exited before printing "${text}":\n${this.output}`);
      await Promise.race([
        once(this.process.stdout as NodeJS.ReadableStream, 'data'),
        once(this.process, 'exit'),
      ]);
    }
  }

  /** Sends the signal unless the process has already exited, and resolves to its exit code. */
  async end(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (!this.#hasEnded) {
      this.process.kill(signal);
      await once(this.process, 'exit');
    }
    return this.process.exitCode;
  }

  get #hasEnded(): boolean {
    return this.process.exitCode !== null || this.process.signalCode !== null;
  }
}

// One process of the program that `dev` runs. It begins as a standby: it reads and compiles the packages that earlier runs have imported,
// which is most of a start, and waits. `dev-hook.ts` is its other side.

import { type ChildProcess, spawn } from 'node:child_process';
import { statSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { devKillAfterMs } from '../development.ts';

export interface Launch {
  readonly forNode: readonly string[];
  readonly env: NodeJS.ProcessEnv;
  /** Files that a process reads at its start, or that say which packages are installed. */
  readonly settings: readonly string[];
  /** Is told each file that the process loads. `url` is missing for one that it loads by `require`. */
  readonly loaded: (path: string, url?: string) => void;
}

/** What Node reports to `node --watch`. */
interface Report {
  readonly 'watch:import'?: readonly string[];
  readonly 'watch:require'?: readonly (string | null)[];
}

export class DevProcess {
  /** Its exit code, or the signal. */
  readonly ended: Promise<number | string>;
  /** False if it has ended instead. */
  readonly isReady: Promise<boolean>;
  /**
   * Whether it has put the terminal into raw mode. A standby that started now would put that mode back at its own end, as Node does, and
   * Ctrl-C would no longer end `dev`.
   */
  readsKeys = false;
  readonly #child: ChildProcess;
  /** Of the files that it has read as a standby. */
  readonly #stamps = new Map<string, string>();
  #isRunning = false;

  /** @param packages - the URLs of the modules to compile ahead */
  constructor({ forNode, env, settings, loaded }: Launch, packages: readonly string[]) {
    for (const path of [...settings, ...packages.map((url) => fileURLToPath(url))]) this.#stamp(path);
    const hook = new URL('dev-hook.js', import.meta.url).href;
    const child = spawn(process.execPath, ['--import', hook, ...forNode], {
      env: { ...env, ACTOR_DEV_STANDBY: '1', WATCH_REPORT_DEPENDENCIES: '1' },
      stdio: ['inherit', 'inherit', 'inherit', 'ipc'],
    });
    this.#child = child;
    this.ended = new Promise((resolve) => {
      child.on('error', ({ message }) => resolve(message));
      child.once('exit', (code, signal) => resolve(code ?? `${signal}`));
    });
    const note = (path: string, url?: string): void => {
      if (!this.#isRunning) this.#stamp(path);
      loaded(path, url);
    };
    this.isReady = new Promise((resolve) => {
      void this.ended.then(() => resolve(false));
      child.on('message', (message: Report | 'ready' | 'raw' | null) => {
        if (message === 'ready') return resolve(true);
        if (message === 'raw') return void (this.readsKeys = true);
        for (const path of message?.['watch:require'] ?? []) if (typeof path === 'string') note(path);
        for (const url of message?.['watch:import'] ?? [])
          if (url.startsWith('file:')) note(fileURLToPath(url), url);
      });
    });
    child.send(packages, () => {});
  }

  /** Whether it would run what a new process would. */
  isFresh(): boolean {
    return this.#child.connected && [...this.#stamps].every(([path, stamp]) => stampOf(path) === stamp);
  }

  run(): void {
    this.#isRunning = true;
    this.#child.send('run', () => {});
  }

  /** False if the program did not end in time, and was killed. */
  async stop(): Promise<boolean> {
    let isInTime = true;
    this.#child.kill(this.#isRunning ? 'SIGTERM' : 'SIGKILL');
    const late = setTimeout(() => (isInTime = !this.#child.kill('SIGKILL')), devKillAfterMs);
    await this.ended;
    clearTimeout(late);
    return isInTime;
  }

  #stamp(path: string): void {
    if (!this.#stamps.has(path)) this.#stamps.set(path, stampOf(path));
  }
}

function stampOf(path: string): string {
  try {
    // A package manager may give each version of a file the same `mtime`.
    const { ino, size, ctimeMs } = statSync(path);
    return `${ino} ${size} ${ctimeMs}`;
  } catch {
    return 'missing';
  }
}

// Keeps the next process of the program ready while the last one runs. It never hands out one that has read a file that has changed since.

import { sep } from 'node:path';
import { DevProcess, type Launch } from './dev-process.ts';

/** The standby starts when the program has loaded nothing for so long, so that it takes no processor from the program's start. */
const settleMs = 300;
/** Code that runs before the program may write a setting at each start. */
const retriesMax = 3;

export class Standby {
  readonly #launch: Launch;
  readonly #isAllowed: boolean;
  /** The URLs of the installed modules that the program has imported. */
  readonly #packages = new Set<string>();
  #next: DevProcess | undefined;
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  /** `launch.loaded` is told only the program's own files. */
  constructor(launch: Launch, isAllowed: boolean) {
    this.#isAllowed = isAllowed;
    const loaded = (path: string, url?: string): void => {
      this.#timer?.refresh();
      if (!path.includes(`${sep}node_modules${sep}`)) launch.loaded(path);
      else if (url !== undefined && /\.[cm]?js$/.test(url)) this.#packages.add(url);
    };
    this.#launch = { ...launch, loaded };
  }

  /** A process that waits for `run()`, unless Node itself has refused to start. The caller stops it. */
  async take(retries: number = retriesMax): Promise<DevProcess> {
    this.#cancel();
    const isNew = this.#next === undefined;
    const taken = (this.#next ??= new DevProcess(this.#launch, []));
    if (this.#isClosed) await taken.stop();
    const isReady = await taken.isReady;
    this.#next = undefined;
    // A new process can be stale too: a file may be saved while it starts.
    if (retries > 0 && (isReady ? !taken.isFresh() : !isNew)) {
      await taken.stop();
      this.#packages.clear();
      return this.take(retries - 1);
    }
    if (isReady && this.#isAllowed && !this.#isClosed)
      this.#timer = setTimeout(() => {
        this.#cancel();
        if (!taken.readsKeys) this.#next = new DevProcess(this.#launch, [...this.#packages]);
      }, settleMs);
    return taken;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#cancel();
    await this.#next?.stop();
  }

  #cancel(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}

// Node's worker threads, as the threads seam has them. Each runs `threads/system-entry.ts`, which then imports the module of its actor.

import { existsSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker, workerData } from 'node:worker_threads';

import { ActorError } from '../errors.ts';
import type { Thread, ThreadOptions, Threads } from './threads.ts';
import { isError, messageOf } from '../thrown.ts';

/** By this name a thread knows that it is one of these. */
export const dataKey = 'actorThread';

/** Undefined in a bundle of CommonJS, whose modules have no address. */
const here = import.meta.url as string | undefined;
const entry =
  here === undefined
    ? undefined
    : new URL(`../threads/system-entry.${here.endsWith('.ts') ? 'ts' : 'js'}`, here);
const bundled = 'Tell your bundler to leave @actor/core out of the bundle (external)';

export const systemThreads: Threads = {
  // One is left for this thread: the timers and sockets of the node need it.
  get spare() {
    return Math.max(1, availableParallelism() - 1);
  },

  canLoad(module) {
    if (isInThread())
      throw unloadable(module, 'a thread can start no threads. Whoever runs the program imports this module');
    if (here === undefined || entry === undefined)
      throw unloadable(module, `this is a CommonJS bundle, from which no thread can start. ${bundled}`);
    if (module === programUrl(here))
      throw unloadable(
        module,
        'it is the program itself, which would run again in each thread. Move the actor to a module of its own; a bundler has to keep ' +
          'that as a file of its own',
      );
    if (!existsSync(entry)) throw unloadable(module, `${fileURLToPath(entry)} is missing. ${bundled}`);
    // What a loader reads here, it does not read in the threads of each version of Node.
    const readsTypeScript = Boolean(Reflect.get(process.features, 'typescript'));
    return readsTypeScript || ![module, entry.href].some((file) => /\.[cm]?tsx?(\?|$)/.test(file));
  },

  start: (options) => new SystemThread(options),
};

export function unloadable(module: string, why: string, cause?: unknown): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `No thread can run the actor of ${module}: ${why}.`, {
    details: { path: 'module', module },
    ...(cause !== undefined && { cause }),
  });
}

function isInThread(): boolean {
  const data: unknown = workerData;
  return typeof data === 'object' && data !== null && dataKey in data;
}

/** Where the program began, as its module has it. */
function programUrl(here: string): string | undefined {
  const file = process.argv[1];
  if (file === undefined) return undefined;
  try {
    // People leave out the extension.
    const found = createRequire(here).resolve(file);
    return pathToFileURL(realpathSync(found)).href;
  } catch {
    return undefined;
  }
}

/**
 * The malloc of most Linux systems gives a long piece of memory back when it is freed, so that each copy of a long message has to ask for
 * its pages again. It keeps them from when a piece of nearly 32 MiB was freed (mallopt(3), M_MMAP_THRESHOLD). Nobody writes to
 * this one, which the next collection frees: it takes no memory.
 */
function keepMemory(): void {
  if (process.platform === 'linux') void new ArrayBuffer(2 ** 25 - 2 ** 16);
}

/**
 * A thread inherits the options of its process, and with `--input-type` Node refuses to start from a file. Passing a filtered `execArgv`
 * is no way out, because a thread rejects options such as `--max-old-space-size`. A module that imports the file starts with any options.
 */
function importing(file: URL): URL {
  const options = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''];
  if (!options.some((option) => /--input[-_]type/.test(option))) return file;
  return new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(file.href)};`)}`);
}

class SystemThread implements Thread {
  readonly #worker: Worker;
  #hasEnded = false;

  constructor({ data, heapMaxMb, onMessage, onLost }: ThreadOptions) {
    keepMemory();
    const limits = heapMaxMb === undefined ? {} : { resourceLimits: { maxOldGenerationSizeMb: heapMaxMb } };
    this.#worker = new Worker(importing(entry as URL), { workerData: { [dataKey]: data }, ...limits });
    const lose = (reason: Error): void => {
      if (this.#hasEnded) return;
      this.#hasEnded = true;
      onLost(reason);
    };
    this.#worker.on('message', (message) => {
      if (!this.#hasEnded) onMessage(message);
    });
    // A whole batch is missing then, so nobody knows what is still open.
    this.#worker.on('messageerror', (error) =>
      lose(new Error(`what it has sent can't be read: ${messageOf(error)}`)),
    );
    this.#worker.on('error', (error) => lose(reasonOf(error, heapMaxMb)));
    this.#worker.on('exit', (code) => lose(new Error(`process.exit(${code}) was called in it`)));
  }

  post(message: unknown, moved: readonly ArrayBuffer[]): void {
    this.#worker.postMessage(message, moved);
  }

  hold(isNeeded: boolean): void {
    if (isNeeded) this.#worker.ref();
    else this.#worker.unref();
  }

  end(): void {
    this.#hasEnded = true;
    void this.#worker.terminate();
  }
}

function reasonOf(error: unknown, heapMaxMb: number | undefined): Error {
  if (!isError(error)) return new Error(`nothing caught what was thrown in it: ${messageOf(error)}`);
  if (Reflect.get(error, 'code') === 'ERR_WORKER_OUT_OF_MEMORY') {
    const limit = heapMaxMb === undefined ? "Node's limit" : `heapMaxMb, ${heapMaxMb} MiB`;
    return new Error(`it needed more memory than ${limit}`, { cause: error });
  }
  return new Error(`nothing caught an error in it: ${messageOf(error)}`, { cause: error });
}

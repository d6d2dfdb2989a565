// Implements `Threads` with Node.js worker threads. Each worker runs `threads/system-entry.ts`, which imports
// the module of its actor.

import { existsSync, realpathSync } from 'node:fs';
import { createRequire } from 'node:module';
import { availableParallelism } from 'node:os';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { Worker, workerData } from 'node:worker_threads';

import { ActorError } from '../errors.ts';
import { ownUrl, workerEntryBeside } from './system-worker-url.ts';
import type { Thread, ThreadOptions, Threads } from './threads.ts';
import { isError, messageOf } from '../thrown.ts';

/** The key in `workerData` that identifies an actor's worker thread. */
export const workerDataKey = 'actorThread';

const bundlerHint = 'Configure your bundler to treat @actor/core as external';

export const systemThreads: Threads = {
  // One core is left for the main thread, which runs the node's timers and sockets.
  get spare() {
    return Math.max(1, availableParallelism() - 1);
  },

  canLoad(module) {
    if (isInThread())
      throw unloadableModuleError(
        module,
        "a worker thread can't start further threads. Spawn the pool from the main thread, not when this module is imported",
      );
    const moduleUrl = ownUrl();
    // Jest loads the CommonJS build, and a worker thread would not get Jest's transforms and mocks.
    if (moduleUrl?.endsWith('.cjs')) return false;
    if (moduleUrl === undefined)
      throw unloadableModuleError(
        module,
        `worker threads can't be started from a CommonJS bundle. ${bundlerHint}`,
      );
    if (module === entryPointUrl(moduleUrl))
      throw unloadableModuleError(
        module,
        "it is the application's entry point, which would run again in each thread. Move the actor " +
          'to a module of its own, and make your bundler emit that as a separate file',
      );
    const workerEntryUrl = workerEntryBeside(moduleUrl);
    if (!existsSync(workerEntryUrl))
      throw unloadableModuleError(module, `${fileURLToPath(workerEntryUrl)} is missing. ${bundlerHint}`);
    // A loader that handles TypeScript in the main thread doesn't apply to worker threads in every Node.js
    // version.
    const readsTypeScript = Boolean(Reflect.get(process.features, 'typescript'));
    return readsTypeScript || ![module, workerEntryUrl.href].some((file) => /\.[cm]?tsx?(\?|$)/.test(file));
  },

  start: (options) => new SystemThread(options),
};

export function unloadableModuleError(module: string, why: string, cause?: unknown): ActorError {
  return new ActorError(
    'ACTOR_CONFIG_INVALID',
    `The actor in ${module} can't run in a worker thread: ${why}.`,
    {
      details: { path: 'module', module },
      ...(cause !== undefined && { cause }),
    },
  );
}

function isInThread(): boolean {
  const data: unknown = workerData;
  return typeof data === 'object' && data !== null && workerDataKey in data;
}

/** Returns the URL of the application's entry point, as its `import.meta.url` would have it. */
function entryPointUrl(moduleUrl: string): string | undefined {
  const file = process.argv[1];
  if (file === undefined) return undefined;
  try {
    // The path on the command line may lack its extension.
    const found = createRequire(moduleUrl).resolve(file);
    return pathToFileURL(realpathSync(found)).href;
  } catch {
    return undefined;
  }
}

/**
 * Makes copying large messages faster by raising malloc's mmap threshold. On most Linux systems, malloc
 * returns large blocks to the kernel when they are freed, so each new copy causes page faults. Once a block
 * of nearly 32 MiB has been freed, malloc keeps such blocks for reuse (mallopt(3), M_MMAP_THRESHOLD). The
 * buffer allocated here is never written, so it uses no physical memory.
 */
function raiseMmapThreshold(): void {
  if (process.platform === 'linux') void new ArrayBuffer(2 ** 25 - 2 ** 16);
}

/**
 * Returns the URL from which to start a worker. A worker inherits the command-line options of its process,
 * and if they include `--input-type`, Node.js refuses to start it from a file. In that case the result is a
 * data URL that imports the file.
 *
 * Passing the other options explicitly in `execArgv` is not an alternative, because a worker rejects some of
 * them, such as `--max-old-space-size`.
 */
function workerUrlFor(file: URL): URL {
  const options = [...process.execArgv, process.env['NODE_OPTIONS'] ?? ''];
  if (!options.some((option) => /--input[-_]type/.test(option))) return file;
  return new URL(`data:text/javascript,${encodeURIComponent(`import ${JSON.stringify(file.href)};`)}`);
}

class SystemThread implements Thread {
  readonly #worker: Worker;
  #hasEnded = false;

  constructor({ data, heapMaxMb, onMessage, onLost }: ThreadOptions) {
    raiseMmapThreshold();
    const limits = heapMaxMb === undefined ? {} : { resourceLimits: { maxOldGenerationSizeMb: heapMaxMb } };
    this.#worker = new Worker(workerUrlFor(workerEntryBeside(ownUrl() as string)), {
      workerData: { [workerDataKey]: data },
      ...limits,
    });
    const reportLost = (reason: Error): void => {
      if (this.#hasEnded) return;
      this.#hasEnded = true;
      onLost(reason);
    };
    this.#worker.on('message', (message) => {
      if (!this.#hasEnded) onMessage(message);
    });
    // A batch of frames that can't be deserialized is lost entirely, so it is unknown which requests were
    // answered. The thread is therefore treated as lost.
    this.#worker.on('messageerror', (error) =>
      reportLost(new Error(`a message from the thread could not be deserialized: ${messageOf(error)}`)),
    );
    this.#worker.on('error', (error) => reportLost(describeWorkerError(error, heapMaxMb)));
    this.#worker.on('exit', (code) => reportLost(new Error(`the thread called process.exit(${code})`)));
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

function describeWorkerError(error: unknown, heapMaxMb: number | undefined): Error {
  if (!isError(error)) return new Error(`uncaught exception: ${messageOf(error)}`);
  if (Reflect.get(error, 'code') === 'ERR_WORKER_OUT_OF_MEMORY') {
    const limit = heapMaxMb === undefined ? "Node's limit" : `heapMaxMb, ${heapMaxMb} MiB`;
    return new Error(`the thread needed more memory than ${limit}`, { cause: error });
  }
  return new Error(`uncaught error: ${messageOf(error)}`, { cause: error });
}

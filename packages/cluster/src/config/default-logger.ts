// The logger of a node that is given none: pino, on standard output. It writes in the background, so that a slow
// reader, disk or terminal can't stall the node. The node calls `flushLog` when its process may be about to end.

import { type Logger, type Runtime, systemRuntime } from '@actor/core';
import { pino } from 'pino';
import { completesWithin } from '../primitives/shutdown.ts';

const bufferMaxBytes = 64 * 2 ** 20;

export interface DefaultLogger {
  readonly logger: Logger;
  /** Resolves when all lines are written, when the output fails, or at the timeout. Never rejects. */
  readonly flushLog: (timeoutMs: number) => Promise<void>;
}

interface Output {
  write(line: string): void;
  /** Returns a promise for the end of the pending writes, or undefined if there are none. */
  pendingWrites(): Promise<void> | undefined;
}

export function createDefaultLogger(name: string, runtime: Runtime): DefaultLogger {
  // oxlint-disable-next-line no-restricted-globals -- the default logger writes to the real standard output
  const { stdout } = process;
  // Process managers and test runners capture the output by replacing `write`.
  const isCaptured = stdout.write !== (Object.getPrototypeOf(stdout) as typeof stdout).write;
  // A simulated clock doesn't wait for real I/O, so a simulated node leaves no writes pending.
  const sync = runtime.monotonicMs !== systemRuntime().monotonicMs;
  const output = isCaptured
    ? streamOutput(stdout)
    : new DescriptorOutput(sync, (dropped) =>
        logger.warn({ dropped }, 'log lines were dropped because standard output was too slow'),
      );
  // By default pino appends the message of an error's cause to the error's message, which usually contains it already.
  const logger: Logger = pino({ name, serializers: { err: pino.stdSerializers.errWithCause } }, output);
  return {
    logger,
    async flushLog(timeoutMs) {
      const pending = output.pendingWrites();
      if (pending !== undefined) await completesWithin(runtime, timeoutMs, () => pending);
    },
  };
}

const streamOutput = (stream: NodeJS.WriteStream): Output => ({
  write: (line) => void stream.write(line),
  pendingWrites: () =>
    stream.writableLength > 0 ? new Promise((resolve) => void stream.write('', () => resolve())) : undefined,
});

type Destination = ReturnType<typeof pino.destination>;

/** Tracks the writes of pino's destination. Neither its `flush` nor its `flushSync` waits for a write in progress. */
class DescriptorOutput implements Output {
  readonly #sync: boolean;
  readonly #onDropped: (lines: number) => void;
  #destination: Destination | undefined;
  #pending: Promise<void> | undefined;
  #resolvePending: (() => void) | undefined;
  #droppedLines = 0;
  #isClosed = false;

  constructor(sync: boolean, onDropped: (lines: number) => void) {
    this.#sync = sync;
    this.#onDropped = onDropped;
  }

  write(line: string): void {
    if (this.#isClosed) return;
    if (!this.#sync) this.#pending ??= new Promise((resolve) => (this.#resolvePending = resolve));
    (this.#destination ??= this.#open()).write(line);
  }

  pendingWrites(): Promise<void> | undefined {
    return this.#pending;
  }

  #open(): Destination {
    const destination = pino.destination({ sync: this.#sync, maxLength: bufferMaxBytes });
    destination.on('drop', () => (this.#droppedLines += 1));
    destination.on('drain', () => {
      const dropped = this.#droppedLines;
      this.#droppedLines = 0;
      if (dropped > 0) this.#onDropped(dropped);
      else this.#endPending();
    });
    destination.on('error', ({ code }: NodeJS.ErrnoException) => {
      // A closed pipe stays closed, but a full disk may recover, so the next line gets a new destination. This one
      // is destroyed, because pino would retry its lines for ever when the process exits.
      this.#isClosed = code === 'EPIPE';
      this.#destination = undefined;
      destination.destroy();
      this.#endPending();
    });
    return destination;
  }

  #endPending(): void {
    this.#resolvePending?.();
    this.#pending = undefined;
  }
}

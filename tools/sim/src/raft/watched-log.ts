// A log storage decorator that reports every write to a watcher, before it starts and once it is durable.
import type { StartOptions, StopOptions } from '@actor/core';
import type { LogDamage, LogEntry, LogState, LogStorage, LogWrite } from '@actor/core/plugin';

export interface LogWatcher {
  /** Called for each group when the log is opened, with the terms of the group's entries. */
  opened(group: number, state: LogState, terms: readonly number[]): void;
  writing(write: LogWrite): void;
  written(write: LogWrite): void;
}

export class WatchedLog implements LogStorage {
  readonly #log: LogStorage;
  readonly #watcher: LogWatcher;

  constructor(log: LogStorage, watcher: LogWatcher) {
    this.#log = log;
    this.#watcher = watcher;
  }

  get durable(): boolean {
    return this.#log.durable;
  }
  get directory(): string {
    return this.#log.directory ?? '';
  }
  get appendMaxBytes(): number {
    return this.#log.appendMaxBytes;
  }

  async start(options?: StartOptions): Promise<void> {
    await this.#log.start(options);
    if (this.damage().length > 0) return;
    for (const group of this.groups()) {
      const state = this.state(group);
      const terms: number[] = [];
      for (let index = state.base.index + 1; index <= state.last.index; index += 1)
        terms.push(this.#log.term(group, index) ?? 0);
      this.#watcher.opened(group, state, terms);
    }
  }

  stop(options?: StopOptions): Promise<void> {
    return this.#log.stop(options);
  }
  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }
  damage(): readonly LogDamage[] {
    return this.#log.damage();
  }
  groups(): readonly number[] {
    return this.#log.groups();
  }
  state(group: number): LogState {
    return this.#log.state(group);
  }
  term(group: number, index: number): number | undefined {
    return this.#log.term(group, index);
  }
  read(group: number, from: number, to: number, maxBytes: number): Promise<readonly LogEntry[]> {
    return this.#log.read(group, from, to, maxBytes);
  }

  async append(writes: readonly LogWrite[]): Promise<void> {
    for (const write of writes) this.#watcher.writing(write);
    await this.#log.append(writes);
    for (const write of writes) this.#watcher.written(write);
  }
}

// A readable event log of one run: the messages, the writes, each node's log lines and the faults.
import type { Logger, LogMethod, NodeId } from '@actor/core';
import type { LogWrite } from '@actor/core/plugin';
import type { Message } from '../../../../packages/raft/dist/core/index.js';

export class EventLog {
  readonly lines: string[] = [];
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  record(source: string, text: string): void {
    this.lines.push(`${this.#nowMs().toFixed(3).padStart(10)} ${source}: ${text}`);
  }

  message(source: string, { kind, from: _from, ...rest }: Message): void {
    const entries = 'entries' in rest ? { entries: rest.entries.length } : {};
    this.record(source, `${kind} ${JSON.stringify({ ...rest, ...entries })}`);
  }

  written(source: string, { group: _group, entries = [], ...rest }: LogWrite): void {
    const range = entries.length === 0 ? {} : { from: entries[0]?.index, to: entries.at(-1)?.index };
    this.record(source, `wrote ${JSON.stringify({ ...rest, ...range })}`);
  }

  logger(nodeId: NodeId): Logger {
    const log =
      (level: string): LogMethod =>
      (fields: object | string, message?: string) =>
        this.record(
          nodeId,
          typeof fields === 'string' ? `${level} ${fields}` : `${level} ${message} ${formatFields(fields)}`,
        );
    const logger: Logger = {
      trace: () => {},
      debug: log('debug'),
      info: log('info'),
      warn: log('warn'),
      error: log('error'),
      child: () => logger,
    };
    return logger;
  }
}

const formatFields = (fields: object): string =>
  JSON.stringify(fields, (_, value: unknown) => (value instanceof Error ? value.message : value));

// Decides which errors of tools a page may read. The message of an unexpected error can quote a connection string or
// another user's data, so the page gets a fixed text unless the error is known to be written for it. The log
// gets each hidden error that no step has logged.

import type { Logger } from '@actor/core';
import { FinalError } from '@actor/workflow';
import type { UIMessageChunk } from 'ai';
import { redacted } from './redaction.ts';

export const toolFailureText = 'The tool failed, and may have taken effect';

export class ToolErrorFilter {
  /** The calls that a `FinalError` has ended, or whose input was invalid, so that no tool has run. */
  readonly #shownCalls = new Set<string>();
  /** The first report of each call's error. A tool that has passed through `turn.tools` fails in its step. */
  readonly #failures = new Map<string, { readonly error: unknown; readonly source: 'step' | 'stream' }>();
  readonly #log: Logger;

  constructor(log: Logger) {
    this.#log = log;
  }

  record(toolCallId: string, error: unknown, source: 'step' | 'stream'): void {
    if (error instanceof FinalError) this.#shownCalls.add(toolCallId);
    if (!this.#failures.has(toolCallId)) this.#failures.set(toolCallId, { error, source });
  }

  filter(chunk: UIMessageChunk): UIMessageChunk {
    if (chunk.type === 'tool-input-error') this.#shownCalls.add(chunk.toolCallId);
    // A provider needs the error code of its own tool again in the next request.
    if (chunk.type !== 'tool-output-error' || chunk.providerExecuted === true) return chunk;
    const { toolCallId } = chunk;
    const failure = this.#failures.get(toolCallId);
    // A model may use the id again for another call.
    this.#failures.delete(toolCallId);
    if (this.#shownCalls.delete(toolCallId)) return chunk;
    // A UI message stream has only the text of an error, which may quote the tool's input.
    if (failure?.source !== 'step')
      this.#log.warn(
        { toolCallId, ...(failure && { err: redacted(failure.error) }) },
        'a tool failed outside turn.tools',
      );
    return { ...chunk, errorText: `${toolFailureText}.` };
  }
}

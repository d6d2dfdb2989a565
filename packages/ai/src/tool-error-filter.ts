// Decides which errors of tools a page may read. The message of an unexpected error can quote a connection string or
// another user's data, so the page gets a fixed text unless the error is known to be written for it.

import { FinalError } from '@actor/workflow';
import type { UIMessageChunk } from 'ai';

export const toolFailureText = 'The tool failed, and may have taken effect';

export class ToolErrorFilter {
  /** The calls that a `FinalError` has ended, or whose input was invalid, so that no tool has run. */
  readonly #shownCalls = new Set<string>();

  record(toolCallId: string, error: unknown): void {
    if (error instanceof FinalError) this.#shownCalls.add(toolCallId);
  }

  filter(chunk: UIMessageChunk): UIMessageChunk {
    if (chunk.type === 'tool-input-error') this.#shownCalls.add(chunk.toolCallId);
    // A provider needs the error code of its own tool again in the next request.
    if (chunk.type !== 'tool-output-error' || chunk.providerExecuted === true) return chunk;
    // A model may use the id again for another call.
    return this.#shownCalls.delete(chunk.toolCallId) ? chunk : { ...chunk, errorText: `${toolFailureText}.` };
  }
}

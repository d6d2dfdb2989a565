// Checks the outputs that a page has sent for calls whose executor the chat doesn't know. Only the run knows the tools,
// and the application may read its messages before it declares them. So the messages have these outputs from the start,
// but neither a model nor the stored answer gets one before its tool has proved to be the page's.

import { FinalError } from '@actor/workflow';
import type { ToolSet, UIMessageChunk } from 'ai';
import type { AnswerWriter } from './answer-writer.ts';
import { type StoredMessage, type ToolOutcome, withResponses } from './transcript.ts';

export class DeferredOutputs {
  /** The stored messages, with the outputs. */
  readonly messages: StoredMessage[];
  /** The approved calls that are not known to be the page's. */
  readonly #calls = new Set<{ toolCallId: string; toolName: string; outcome: ToolOutcome | undefined }>();

  constructor(stored: StoredMessage[], outcomes: readonly ToolOutcome[]) {
    const last = stored.at(-1);
    const ids = outcomes.map(({ toolCallId }) => toolCallId);
    this.messages = last === undefined ? stored : stored.with(-1, withResponses(last, outcomes, ids));
    for (const part of last?.parts ?? []) {
      if (!('toolCallId' in part) || part.state !== 'approval-responded' || !part.approval.approved) continue;
      const { toolCallId } = part;
      const toolName = part.type === 'dynamic-tool' ? part.toolName : part.type.slice('tool-'.length);
      this.#calls.add({
        toolCallId,
        toolName,
        outcome: outcomes.find((one) => one.toolCallId === toolCallId),
      });
    }
  }

  /** Writes the outputs of the page's tools among these. For a call without one, it tells the chat to accept one later. */
  verify(tools: ToolSet, writer: Pick<AnswerWriter, 'add' | 'addEarlierPageCall'>): void {
    for (const call of this.#calls) {
      const { toolCallId, toolName, outcome } = call;
      if (!Object.hasOwn(tools, toolName)) continue;
      const isPageTool = tools[toolName]?.execute === undefined;
      if (!isPageTool && outcome !== undefined) throw notOfPageError(toolName);
      if (!isPageTool) continue;
      this.#calls.delete(call);
      if (outcome === undefined) writer.addEarlierPageCall(toolCallId);
      else writer.add(chunkOf(outcome));
    }
  }

  requireVerified(): void {
    for (const { toolName, outcome } of this.#calls)
      if (outcome !== undefined) throw notOfPageError(toolName);
  }
}

const notOfPageError = (toolName: string): FinalError =>
  new FinalError(`The page has sent a result for "${toolName}", which is not one of its tools.`);

function chunkOf(outcome: ToolOutcome): UIMessageChunk {
  const { toolCallId } = outcome;
  return outcome.state === 'output-available'
    ? { type: 'tool-output-available', toolCallId, output: outcome.output }
    : { type: 'tool-output-error', toolCallId, errorText: outcome.errorText };
}

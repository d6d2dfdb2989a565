// Writes an answer to its feed, and reads it back.
//
// The SDK's own chunks are final: they follow from stored steps, so a replay writes the same ones at the same offsets.
// A draft is the text of one attempt of a model call, written while it arrives. A reader shows the latest draft until
// final chunks replace it, so neither a repeated call nor a late write can corrupt the answer.

import { Buffer } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import type { Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { DurableFeed, FeedItem } from '@actor/patterns';
import { FinalError, type RunStepContext } from '@actor/workflow';
import type { UIMessageChunk } from 'ai';
import { isTextPart, type Observer, pushMerged } from './durable-model.ts';

/** An item of the feed, stored as JSON. `offset` is the number of final chunks before these. `draft` identifies the attempt. */
type AnswerItem = { offset: number; draft?: number; chunks: UIMessageChunk[] };

/** Together, these fit into an entity's state. */
export const maxBytes = { transcript: 500_000, answer: 400_000 } as const;
const draftIntervalMs = 100;

export const sizeOf = (value: unknown): number => Buffer.byteLength(JSON.stringify([value]));

export class AnswerWriter {
  /** The final chunks so far. Only a step may write, so they wait here for the next one. */
  readonly chunks: UIMessageChunk[] = [];
  showsReasoning = false;
  #writtenCount = 0;
  readonly #runtime: Runtime;
  readonly #append: (step: RunStepContext, item: AnswerItem) => Promise<unknown>;

  constructor(Feed: DurableFeed<string>, id: string, runtime: Runtime) {
    this.#runtime = runtime;
    this.#append = ({ entities }, item) =>
      entities(Feed).get(id).ask.append(JSON.stringify(item), { timeoutMs: 60_000 });
  }

  async flush(step: RunStepContext): Promise<void> {
    // The chunks that precede this step may still be passing through the SDK's streams.
    await new Promise<void>((resolve) => this.#runtime.macrotask(resolve));
    const [offset, count] = [this.#writtenCount, this.chunks.length];
    requireAnswerSize(sizeOf(this.chunks));
    if (count > offset) await this.#append(step, { offset, chunks: this.chunks.slice(offset) });
    this.#writtenCount = Math.max(this.#writtenCount, count);
  }

  readonly draft: Observer = (step) => {
    const [offset, draft, ended] = [this.#writtenCount, this.#runtime.random(), new AbortController()];
    const pending: UIMessageChunk[] = [];
    let bytes = sizeOf(this.chunks);
    let writing = Promise.resolve();
    const write = async (): Promise<void> => {
      await this.#append(step, { offset, draft, chunks: pending.splice(0) });
      await pause(this.#runtime, draftIntervalMs, step.signal, ended.signal);
    };
    return {
      add: (part) => {
        if (!isTextPart(part) || !(this.showsReasoning || part.type.startsWith('text'))) return;
        requireAnswerSize((bytes += sizeOf('delta' in part ? part.delta : part)));
        // After a failed write the draft ends, and readers wait for the final chunks.
        if (pending.length === 0) (writing = writing.then(write)).catch(() => {});
        pushMerged(pending, part);
      },
      end: () => (ended.abort(), writing.catch(() => {})),
    };
  };
}

function requireAnswerSize(bytes: number): void {
  if (bytes > maxBytes.answer) throw new FinalError(`The answer is larger than ${maxBytes.answer} bytes.`);
}

/** Converts a feed to a UI message stream. The SDK's `reset-step` chunk removes a draft from the page. */
export async function* readAnswer(items: AsyncIterable<FeedItem<string>>): AsyncIterable<UIMessageChunk[]> {
  const drafts = new Map<number, UIMessageChunk[]>();
  let shown: UIMessageChunk[] | undefined;
  let count = 0;
  for await (const item of items) {
    const value = JSON.parse(item.value) as AnswerItem;
    if (value.draft === undefined) {
      const added = value.offset > count ? [] : value.chunks.slice(count - value.offset);
      if (added.length === 0) continue;
      yield shown === undefined ? added : replaceDraft(shown, added);
      count += added.length;
      shown = undefined;
      drafts.clear();
    } else if (value.offset === count) {
      const draft = drafts.get(value.draft) ?? [];
      drafts.set(value.draft, draft);
      for (const chunk of value.chunks) pushMerged(draft, chunk);
      yield draft === shown ? value.chunks : [{ type: shown ? 'reset-step' : 'start-step' }, ...draft];
      shown = draft;
    }
  }
}

/** Keeps a draft with which the final chunks begin, so that the page doesn't flicker. */
function replaceDraft(draft: UIMessageChunk[], added: UIMessageChunk[]): UIMessageChunk[] {
  const start = added.findIndex(({ type }) => type === 'start-step');
  const rest = added.filter((_, index) => index !== start);
  const isKept = isDeepStrictEqual(draft, rest.slice(0, draft.length));
  return isKept ? rest.slice(draft.length) : [{ type: 'reset-step' }, ...rest];
}

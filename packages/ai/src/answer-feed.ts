// Writes an answer to its feed, and reads it back.
//
// The SDK's own chunks are final: they follow from stored steps, so a replay writes the same ones at the same
// offsets. A draft is the text of one attempt of a model call, written while it arrives. A reader shows the
// latest draft until final chunks replace it, so neither a repeated call nor a late write can corrupt the
// answer.

import { Buffer } from 'node:buffer';
import { isDeepStrictEqual } from 'node:util';
import { live, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { DurableFeed, FeedItem, Feeds } from '@actor/patterns';
import { FinalError, type RunStepContext } from '@actor/workflow';
import type { UIMessageChunk } from 'ai';
import { isTextPart, type Observer, pushMerged } from './durable-model.ts';
import type { LateResult } from './transcript.ts';

/**
 * An item of the feed, stored as JSON. `offset` is the number of final chunks before these. `draft`
 * identifies the attempt.
 */
type AnswerItem = { offset: number; draft?: number; chunks: UIMessageChunk[] };

/** The size limits of a chat. Their sum must fit into an entity's state. */
export const maxBytes = { transcript: 500_000, answer: 400_000 } as const;
const draftIntervalMs = 100;

export const sizeOf = (value: unknown): number => Buffer.byteLength(JSON.stringify([value]));

export class AnswerWriter {
  /** The final chunks so far. Only a step may write, so they wait here for the next one. */
  readonly chunks: UIMessageChunk[] = [];
  /** False if the application makes the UI message stream itself, which may hide reasoning and results. */
  showsAll = false;
  readonly addLateResult: (result: LateResult) => Promise<void>;
  #writtenCount = 0;
  readonly #runtime: Runtime;
  readonly #append: (step: RunStepContext, item: AnswerItem) => Promise<unknown>;

  constructor(Feed: DurableFeed<string>, id: string, runtime: Runtime, feeds?: Feeds<string>) {
    this.#runtime = runtime;
    this.#append = ({ entities }, item) =>
      entities(Feed).get(id).ask.append(JSON.stringify(item), { timeoutMs: 60_000 });
    // An aborted step can't use its own `entities`. If this write fails, the outcome stays unknown.
    this.addLateResult = async (result) => {
      if (this.showsAll)
        await feeds
          ?.get(id)
          .ask.append(JSON.stringify(result))
          .catch(() => {});
    };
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
        if (!isTextPart(part) || !(this.showsAll || part.type.startsWith('text'))) return;
        requireAnswerSize(
          (bytes +=
            'delta' in part ? Buffer.byteLength(JSON.stringify(part.delta).slice(1, -1)) : sizeOf(part)),
        );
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
export async function* readAnswer(
  items: AsyncIterable<FeedItem<string>>,
  onLateResult?: (result: LateResult) => void,
): AsyncIterable<{ position: string; chunks: UIMessageChunk[] }> {
  const drafts = new Map<number, UIMessageChunk[]>();
  let shown: UIMessageChunk[] | undefined;
  let count = 0;
  for await (const { position, value } of items) {
    const item = JSON.parse(value) as AnswerItem | LateResult;
    let chunks: UIMessageChunk[] = [];
    if ('toolCallId' in item) onLateResult?.(item);
    else if (item.draft === undefined && item.offset <= count && item.offset + item.chunks.length > count) {
      const added = item.chunks.slice(count - item.offset);
      chunks = shown === undefined ? added : replaceDraft(shown, added);
      count += added.length;
      shown = undefined;
      drafts.clear();
    } else if (item.draft !== undefined && item.offset === count) {
      const draft = drafts.get(item.draft) ?? [];
      drafts.set(item.draft, draft);
      for (const chunk of item.chunks) pushMerged(draft, chunk);
      chunks = draft === shown ? item.chunks : [{ type: shown ? 'reset-step' : 'start-step' }, ...draft];
      shown = draft;
    }
    yield { position, chunks };
  }
}

/**
 * Reads an answer for a page, after the first `after` items. It joins the text that is already stored, so
 * that a reloaded page doesn't render a long answer again word by word.
 */
export async function* followAnswer(
  feeds: Feeds<string>,
  id: string,
  after: number,
  signal: AbortSignal,
): AsyncIterable<{ count: number; chunks: UIMessageChunk[] }> {
  const head = await live(feeds.get(id)).head().get({ signal, timeoutMs: 60_000 });
  const pending: UIMessageChunk[] = [];
  let [count, isCaughtUp] = [0, head.position === undefined];
  for await (const { position, chunks } of readAnswer(feeds.read(id, { signal }))) {
    isCaughtUp ||= position === head.position;
    if (++count > after) for (const chunk of chunks) pushMerged(pending, chunk);
    if (pending.length > (isCaughtUp ? 0 : 1)) yield { count, chunks: pending.splice(0) };
  }
}

/** Keeps a draft with which the final chunks begin, so that the page doesn't flicker. */
function replaceDraft(draft: UIMessageChunk[], added: UIMessageChunk[]): UIMessageChunk[] {
  const start = added.findIndex(({ type }) => type === 'start-step');
  const rest = added.filter((_, index) => index !== start);
  const isKept = isDeepStrictEqual(draft, rest.slice(0, draft.length));
  return isKept ? rest.slice(draft.length) : [{ type: 'reset-step' }, ...rest];
}

// Reads an answer from its feed, to which each execution of the run has written.
//
// A chunk's position is the number of stored outcomes that the workflow function had received when it produced the
// chunk. A replay reaches the same positions, but its chunks may differ, so the first item with a position supplies
// all chunks of that position. A chunk that a running step produces has no position, and counts unless its attempt
// fails: see attempt-parts.ts.
//
// A draft is the output of one attempt of a model call, written while it arrives. A reader shows the latest draft until
// final chunks replace it, so neither a repeated call nor a late write can corrupt the answer.

import { isDeepStrictEqual } from 'node:util';
import { live } from '@actor/core';
import type { FeedItem, Feeds } from '@actor/patterns';
import type { UIMessageChunk } from 'ai';
import { type AttemptEvent, AttemptParts } from './attempt-parts.ts';
import { pushMerged } from './durable-model.ts';
import type { LateResult } from './transcript.ts';

/** An item of the feed, stored as JSON. The oldest form has only `offset`, `chunks` and `draft`. */
export interface AnswerItem {
  /** The number of final chunks that the same execution has produced before these. */
  offset: number;
  chunks: UIMessageChunk[];
  /** Identifies the execution that has written final chunks. */
  writer?: number;
  positions?: (number | null)[];
  /** The attempts of steps that have started or failed before these chunks were written. */
  attempts?: AttemptEvent[];
  /** The attempts that were running when each chunk arrived. */
  authors?: number[][];
  /** Says who executes the tool calls among the chunks, if their tools have passed through `turn.tools`. */
  calls?: { toolCallId: string; isPageTool: boolean }[];
  /** Identifies the attempt of a model call, which has started at `position`. */
  draft?: number;
  position?: number;
  /** Preliminary results of tools. The page shows them, but they are not part of the stored answer. */
  preliminary?: UIMessageChunk[];
}

export const isPreliminary = (
  chunk: UIMessageChunk,
): chunk is Extract<UIMessageChunk, { type: 'tool-output-available' }> & { preliminary: true } =>
  chunk.type === 'tool-output-available' && chunk.preliminary === true;

const isData = ({ type }: UIMessageChunk): boolean => type.startsWith('data-');

/** Selects the final chunks that no earlier item has supplied. */
class FinalChunks {
  readonly #accepted: UIMessageChunk[] = [];
  readonly #readCounts = new Map<number, number>();
  #position = -1;
  /** The chunks that a writer without positions has supplied, and that a later writer has not yet repeated. */
  #unmatched: UIMessageChunk[] = [];
  readonly #parts: AttemptParts;

  constructor(parts: AttemptParts) {
    this.#parts = parts;
  }

  isCurrent({ offset, position }: AnswerItem): boolean {
    return position === undefined ? offset === this.#accepted.length : position >= this.#position;
  }

  hasOutputOf(call: UIMessageChunk): boolean {
    const id = 'toolCallId' in call && call.toolCallId;
    return this.#accepted.some(
      (one) => one.type.startsWith('tool-output') && 'toolCallId' in one && one.toolCallId === id,
    );
  }

  take({
    offset,
    chunks,
    writer,
    positions = [],
    attempts = [],
    authors = [],
  }: AnswerItem): UIMessageChunk[] {
    if (writer === undefined) return this.#takeByOffset(offset, chunks);
    const [readCount, known] = [this.#readCounts.get(writer) ?? 0, this.#position];
    this.#readCounts.set(writer, Math.max(readCount, offset + chunks.length));
    this.#parts.record(writer, attempts);
    return chunks.filter((chunk, index) => {
      const position = positions[index] ?? null;
      if (offset + index < readCount || (position !== null && position <= known)) return false;
      this.#position = position ?? this.#position;
      if (position !== null && this.#isRepeated(chunk)) return false;
      this.#accepted.push(chunk);
      return this.#parts.add(chunk, authors[index] ?? [], position !== null);
    });
  }

  #takeByOffset(offset: number, chunks: UIMessageChunk[]): UIMessageChunk[] {
    const added = offset > this.#accepted.length ? [] : chunks.slice(this.#accepted.length - offset);
    if (added.length === 0) return added;
    for (const chunk of added) this.#accepted.push(chunk);
    [this.#position, this.#unmatched] = [-1, [...this.#accepted]];
    return added;
  }

  /** Matches a replay with chunks that have no positions, among which the data parts of tools have no counterpart. */
  #isRepeated(chunk: UIMessageChunk): boolean {
    const next = this.#unmatched.findIndex((one) => !isData(one));
    if (isData(chunk)) return next >= 0 || this.#unmatched.some((one) => isDeepStrictEqual(one, chunk));
    this.#unmatched.splice(0, next < 0 ? Infinity : next + 1);
    return next >= 0;
  }
}

/** Converts a feed to a UI message stream. The SDK's `reset-step` chunk removes a draft from the page. */
export async function* readAnswer(
  items: AsyncIterable<FeedItem<string>>,
  parts: AttemptParts = new AttemptParts(),
): AsyncIterable<{ position: string; chunks: UIMessageChunk[]; item: AnswerItem | LateResult }> {
  const finals = new FinalChunks(parts);
  /** The chunks of each draft, or null once final chunks have followed it. */
  const drafts = new Map<number, UIMessageChunk[] | null>();
  let shown: UIMessageChunk[] | undefined;

  function chunksOf(item: AnswerItem): UIMessageChunk[] {
    if (item.preliminary) return item.preliminary.filter((chunk) => !finals.hasOutputOf(chunk));
    if (item.draft === undefined) {
      const added = finals.take(item);
      if (added.length === 0) return added;
      const chunks = shown === undefined ? added : replaceDraft(shown, added);
      shown = undefined;
      for (const id of drafts.keys()) drafts.set(id, null);
      return chunks;
    }
    if (!drafts.has(item.draft)) drafts.set(item.draft, finals.isCurrent(item) ? [] : null);
    const draft = drafts.get(item.draft);
    if (!draft) return [];
    for (const chunk of item.chunks) pushMerged(draft, chunk);
    if (draft === shown) return item.chunks;
    const type = shown ? 'reset-step' : 'start-step';
    return [{ type }, ...(shown = draft)];
  }

  for await (const { position, value } of items) {
    const item = JSON.parse(value) as AnswerItem | LateResult;
    yield { position, item, chunks: 'toolCallId' in item ? [] : chunksOf(item) };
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

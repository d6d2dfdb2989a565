// Writes an answer to its feed. `answer-feed.ts` describes the items, and decides which of them count.

import { Buffer } from 'node:buffer';
import { isActorError, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { DurableFeed } from '@actor/patterns';
import { FinalError, type Run, type RunStepContext } from '@actor/workflow';
import type { ToolSet, UIMessageChunk } from 'ai';
import { type AnswerItem, isPreliminary } from './answer-feed.ts';
import type { AttemptEvent } from './attempt-parts.ts';
import { isTextPart, type ModelPart, type Observer, pushMerged } from './durable-model.ts';

export const answerMaxBytes = 400_000;
/** Preliminary results replace each other, so they don't count towards the answer's size. */
const preliminaryMaxBytes = { each: 100_000, total: 10_000_000 };
const writeIntervalMs = 100;

export const sizeOf = (value: unknown): number => Buffer.byteLength(JSON.stringify([value]));

export class AnswerWriter {
  /** False if the application makes the UI message stream itself, which may hide reasoning and results. */
  showsAll = false;
  /** The final chunks so far, and their positions. Only a step may write, so they wait here for the next one. */
  readonly #chunks: UIMessageChunk[] = [];
  readonly #positions: (number | null)[] = [];
  /** The attempts that were running when each chunk arrived. */
  readonly #authors: number[][] = [];
  readonly #runningAttempts = new Set<number>();
  #unwrittenEvents: AttemptEvent[] = [];
  /** The newest unwritten preliminary result of each tool call. */
  readonly #preliminary = new Map<string, UIMessageChunk>();
  readonly #isPageTool = new Map<string, boolean>();
  /** The page's calls from before this continuation of the answer, until they are written. */
  #earlierCalls: NonNullable<AnswerItem['calls']> = [];
  readonly #dynamicTools = new Set<string>();
  readonly #listeners = new Set<() => void>();
  #bytes = 0;
  #preliminaryBytes = 0;
  #writtenCount = 0;
  /** A chunk at a later position may follow from an outcome that a crash can still undo. */
  #storedPosition = 0;
  /** The function has produced all its chunks for this position, so further ones come from a running step. */
  #endedPosition = -1;
  #id: number | undefined;
  readonly #run: Pick<Run, 'outcomeCount'>;
  readonly #runtime: Runtime;
  readonly #append: (step: RunStepContext, item: AnswerItem) => Promise<unknown>;

  constructor(Feed: DurableFeed<string>, run: Pick<Run, 'id' | 'outcomeCount'>, runtime: Runtime) {
    this.#run = run;
    this.#runtime = runtime;
    this.#append = ({ entities }, item) =>
      entities(Feed).get(run.id).ask.append(JSON.stringify(item), { repeats: 'accepted' });
  }

  get #position(): number {
    return this.#run.outcomeCount ?? 0;
  }

  declareTools(tools: ToolSet): void {
    for (const [name, { execute, type }] of Object.entries(tools)) {
      this.#isPageTool.set(name, execute === undefined);
      if (type === 'dynamic') this.#dynamicTools.add(name);
    }
  }

  addEarlierPageCall(toolCallId: string): void {
    this.#earlierCalls.push({ toolCallId, isPageTool: true });
  }

  /** Returns true if every replay produces this chunk, which has just arrived. */
  isReplayable(chunk: UIMessageChunk): boolean {
    return this.#position > this.#endedPosition && !isPreliminary(chunk);
  }

  endReplayable(): void {
    this.#endedPosition = this.#position;
  }

  /** Returns a function to call once the outcomes so far are stored, as they are when a step has started. */
  mark(): () => void {
    const position = this.#position;
    return () => void (this.#storedPosition = Math.max(this.#storedPosition, position));
  }

  add(chunk: UIMessageChunk): void {
    if (isPreliminary(chunk)) this.#preliminary.set(chunk.toolCallId, chunk);
    else {
      if ('toolCallId' in chunk) this.#preliminary.delete(chunk.toolCallId);
      this.#bytes += sizeOf(chunk) - 1;
      if (this.#bytes > answerMaxBytes) return;
      this.#positions.push(this.isReplayable(chunk) ? this.#position : null);
      this.#authors.push([...this.#runningAttempts]);
      this.#chunks.push(chunk);
    }
    for (const listener of this.#listeners) listener();
  }

  async flush(step: RunStepContext): Promise<void> {
    await this.#drainStreams();
    this.endReplayable();
    requireAnswerSize(this.#bytes);
    const offset = this.#writtenCount;
    const unstored = this.#positions.findIndex((position) => (position ?? 0) > this.#storedPosition);
    const count = unstored < 0 ? this.#chunks.length : unstored;
    const attempts = [...this.#unwrittenEvents];
    if (count > offset || attempts.length > 0) {
      const chunks = this.#chunks.slice(offset, count);
      const writer = (this.#id ??= this.#runtime.random());
      const [positions, authors] = [this.#positions.slice(offset, count), this.#authors.slice(offset, count)];
      await this.#append(step, {
        offset,
        chunks,
        writer,
        positions,
        calls: this.#callsIn(chunks),
        ...(attempts.length > 0 && { attempts }),
        ...(authors.some(({ length }) => length > 0) && { authors }),
      });
      this.#unwrittenEvents = this.#unwrittenEvents.filter((event) => !attempts.includes(event));
    }
    this.#writtenCount = Math.max(this.#writtenCount, count);
    const calls = [...this.#earlierCalls];
    if (calls.length === 0) return;
    await this.#append(step, { offset: 0, chunks: [], calls });
    this.#earlierCalls = this.#earlierCalls.filter((call) => !calls.includes(call));
  }

  get hasUnwrittenCall(): boolean {
    return this.#chunks.slice(this.#writtenCount).some(({ type }) => type === 'tool-input-available');
  }

  /** Writes the chunks if they include a tool call. Any other chunk can wait, and would replace a model's draft. */
  async flushCalls(step: RunStepContext): Promise<void> {
    await this.#drainStreams();
    this.endReplayable();
    if (this.hasUnwrittenCall) await this.flush(step);
  }

  /** Runs the application's code in a step, and records that the chunks which arrive meanwhile may be this attempt's. */
  async asAttempt(
    step: RunStepContext,
    body: () => unknown,
    afterStart?: () => Promise<void>,
  ): Promise<unknown> {
    const attempt = { step: step.key, id: this.#runtime.random() };
    const fail = () => this.#unwrittenEvents.push({ ...attempt, hasFailed: true });
    const abortCode = (): unknown => Reflect.get(Object(step.signal.reason), 'code');
    this.#unwrittenEvents.push(attempt);
    // A timeout ends the attempt, even if the body ignores its signal.
    step.signal.addEventListener('abort', () => abortCode() === 'WORKFLOW_STEP_TIMEOUT' && fail());
    await afterStart?.();
    this.#runningAttempts.add(attempt.id);
    try {
      return await body();
    } catch (error) {
      // A refusal is a normal answer, and a stopped answer keeps what it has shown.
      const isStopped = abortCode() === 'WORKFLOW_CANCELLED';
      if (!isStopped && !(error instanceof FinalError) && !isActorError(error, 'ACTOR_REFUSED')) {
        fail();
        // A replay doesn't repeat the step's last attempt, and so would lack this event.
        const written = this.#authors.slice(0, this.#writtenCount);
        if (written.some((ids) => ids.includes(attempt.id))) await this.flush(step).catch(() => {});
      }
      throw error;
    } finally {
      await this.#drainStreams();
      this.#runningAttempts.delete(attempt.id);
    }
  }

  /** Runs the body of a tool, after its call is written. */
  runTool(step: RunStepContext, body: () => unknown): Promise<unknown> {
    return this.asAttempt(
      step,
      () => this.#showProgress(step, body),
      () => this.flush(step),
    );
  }

  /** Writes the chunks that arrive while `body` runs. The next step repeats a failed write. */
  async #showProgress(step: RunStepContext, body: () => unknown): Promise<unknown> {
    const ended = new AbortController();
    let [writing, isDue] = [Promise.resolve(), false];
    const write = async (): Promise<void> => {
      isDue = false;
      await this.flush(step);
      await this.#writePreliminary(step);
      await pause(this.#runtime, writeIntervalMs, step.signal, ended.signal);
    };
    const listener = (): void => {
      if (!isDue) writing = writing.then(write).catch(() => {});
      isDue = true;
    };
    this.#listeners.add(listener);
    try {
      return await body();
    } finally {
      // A replay lacks these chunks, so they must be written before the step's outcome is.
      await this.#drainStreams();
      this.#listeners.delete(listener);
      ended.abort();
      await writing;
    }
  }

  readonly draft: Observer = (step) => {
    const [offset, position] = [this.#writtenCount, this.#storedPosition];
    const [draft, ended] = [this.#runtime.random(), new AbortController()];
    const pending: UIMessageChunk[] = [];
    let bytes = this.#bytes;
    let writing = Promise.resolve();
    const write = async (): Promise<void> => {
      // The parts that have arrived together share a write.
      await this.#drainStreams();
      await this.#append(step, { offset, position, draft, chunks: pending.splice(0) });
      await pause(this.#runtime, writeIntervalMs, step.signal, ended.signal);
    };
    return {
      add: (part) => {
        const chunk = draftChunkOf(part, this.#dynamicTools);
        if (chunk === undefined || !(this.showsAll || chunk.type.startsWith('text'))) return;
        requireAnswerSize(
          (bytes +=
            'delta' in part ? Buffer.byteLength(JSON.stringify(part.delta).slice(1, -1)) : sizeOf(part)),
        );
        // After a failed write the draft ends, and readers wait for the final chunks.
        if (pending.length === 0) (writing = writing.then(write)).catch(() => {});
        pushMerged(pending, chunk);
      },
      end: () => (ended.abort(), writing.catch(() => {})),
    };
  };

  /** Waits for the chunks that are still passing through the SDK's streams. */
  #drainStreams(): Promise<void> {
    return new Promise((resolve) => this.#runtime.macrotask(resolve));
  }

  async #writePreliminary(step: RunStepContext): Promise<void> {
    const preliminary = [...this.#preliminary.values()].filter(
      (one) => sizeOf(one) <= preliminaryMaxBytes.each,
    );
    this.#preliminary.clear();
    if (preliminary.length === 0) return;
    this.#preliminaryBytes += sizeOf(preliminary);
    if (this.#preliminaryBytes <= preliminaryMaxBytes.total)
      await this.#append(step, { offset: 0, chunks: [], preliminary });
  }

  #callsIn(chunks: readonly UIMessageChunk[]): NonNullable<AnswerItem['calls']> {
    return chunks.flatMap((chunk) => {
      if (chunk.type !== 'tool-input-available') return [];
      const isPageTool = this.#isPageTool.get(chunk.toolName);
      return isPageTool === undefined ? [] : { toolCallId: chunk.toolCallId, isPageTool };
    });
  }
}

/** A draft has the text, the reasoning and the tool inputs of a response. */
function draftChunkOf(part: ModelPart, dynamicTools: ReadonlySet<string>): UIMessageChunk | undefined {
  if (part.type === 'tool-input-start')
    return {
      type: part.type,
      toolCallId: part.id,
      toolName: part.toolName,
      dynamic: part.dynamic ?? dynamicTools.has(part.toolName),
    };
  if (part.type === 'tool-input-delta')
    return { type: part.type, toolCallId: part.id, inputTextDelta: part.delta };
  return isTextPart(part) ? part : undefined;
}

function requireAnswerSize(bytes: number): void {
  if (bytes > answerMaxBytes) throw new FinalError(`The answer is larger than ${answerMaxBytes} bytes.`);
}

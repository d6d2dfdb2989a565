// Serves snapshots that have no file, from views of a state machine's own storage. Each receiver gets its own
// view, which is read once from start to end, so only the last few chunks can be requested again.

import { ActorError, type Logger, type MachineView, type NodeId, type Runtime } from '@actor/core';

import { randomHexId } from '../storage/wal/segment.ts';
import { withEventLoopYields } from './event-loop-yields.ts';
import {
  checksumBytes,
  type SnapshotFile,
  type SnapshotKey,
  type SnapshotRequest,
  toChunks,
  writeChunkChecksum,
  writeChunkResponse,
  writeHeader,
} from './snapshot-file.ts';
import { bytesPerTurn, StreamPacer } from './stream-pacer.ts';

interface CapturedSnapshot {
  readonly key: SnapshotKey;
  /** The group's encoded configuration at that entry. */
  readonly configuration: Uint8Array;
  readonly view: MachineView;
}

export interface SnapshotStreamsOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly chunkBytes: number;
  /** Returns the total that has been written to the log. */
  readonly writtenBytes: () => number;
  /** Captures the current state, or returns undefined if this node has none to offer from `indexMin` on. */
  readonly capture: (indexMin: number) => CapturedSnapshot | undefined;
}

/** The maximum number of views that one group holds for transfers. Further members have to wait. */
const openStreamsMax = 4;
/** How many chunks a receiver may request ahead, and how many past ones are kept for its retries. */
const windowChunks = 8;
/** How long a stream stays open without a request. It exceeds the longest timeout of a request. */
const idleMaxMs = 75_000;
const emptyBytes = new Uint8Array(0);

export class SnapshotStreams {
  readonly #options: SnapshotStreamsOptions;
  /** The latest stream to each node. A completed one remains, without its data, until the node has caught up. */
  readonly #streams = new Map<NodeId, Stream>();

  constructor(options: SnapshotStreamsOptions) {
    this.#options = options;
  }

  /**
   * Answers a request for a header or a chunk. The header describes the current state, which may be newer than
   * the requested one. The response is empty if there is no such snapshot or chunk.
   * @throws {@link ActorError} ACTOR_PROPOSAL_DROPPED if too many streams are open, or the view's error.
   */
  async serve(request: SnapshotRequest, to: NodeId): Promise<Uint8Array> {
    const current = this.#streams.get(to);
    if (request.kind === 'chunk')
      return request.id === current?.file.id
        ? writeChunkResponse(await current.read(request.chunk), request.slice)
        : emptyBytes;
    if (current?.sentBytes === 0 && current.hasView && current.file.index >= request.key.index)
      return writeHeader(current.file);
    this.#remove(to);
    if ([...this.#streams.values()].filter(({ hasView }) => hasView).length >= openStreamsMax)
      throw new ActorError(
        'ACTOR_PROPOSAL_DROPPED',
        `The leader is already sending ${openStreamsMax} snapshots of this Raft group. Retry later.`,
      );
    const captured = this.#options.capture(request.key.index);
    if (captured === undefined) return emptyBytes;
    const stream = new Stream(captured, this.#options);
    this.#streams.set(to, stream);
    return writeHeader(stream.file);
  }

  /** Returns the index of the latest snapshot for a node, and how much of it was sent. */
  sentTo(nodeId: NodeId): { readonly index: number; readonly bytes: number } | undefined {
    const stream = this.#streams.get(nodeId);
    return stream && { index: stream.file.index, bytes: stream.sentBytes };
  }

  closeIdle(): void {
    for (const [nodeId, stream] of this.#streams) {
      if (!stream.isIdle) continue;
      if (stream.isComplete) stream.close();
      else this.#remove(nodeId);
    }
  }

  /** Forgets the stream to a node that has caught up, unless the node is still reading it. */
  forget(nodeId: NodeId): void {
    if (this.#streams.get(nodeId)?.isIdle === true) this.#remove(nodeId);
  }

  keepOnly(nodeIds: readonly NodeId[]): void {
    for (const nodeId of this.#streams.keys()) if (!nodeIds.includes(nodeId)) this.#remove(nodeId);
  }

  #remove(nodeId: NodeId): void {
    this.#streams.get(nodeId)?.close();
    this.#streams.delete(nodeId);
  }
}

class Stream {
  readonly file: SnapshotFile;
  sentBytes = 0;
  isComplete = false;
  readonly #options: SnapshotStreamsOptions;
  readonly #chunks: AsyncGenerator<Uint8Array, undefined>;
  readonly #window = new Map<number, Promise<IteratorResult<Uint8Array, undefined>>>();
  #view: MachineView | undefined;
  #nextChunk = 0;
  #lastRequestMs: number;

  constructor({ key, configuration, view }: CapturedSnapshot, options: SnapshotStreamsOptions) {
    const { runtime, chunkBytes } = options;
    this.file = { ...key, configuration, id: randomHexId(runtime, 16), sizeBytes: Infinity, chunkBytes };
    this.#options = options;
    this.#view = view;
    this.#chunks = this.#readView(view);
    this.#lastRequestMs = runtime.monotonicMs();
  }

  get hasView(): boolean {
    return this.#view !== undefined;
  }

  get isIdle(): boolean {
    return this.#options.runtime.monotonicMs() - this.#lastRequestMs > idleMaxMs;
  }

  async read(chunk: number): Promise<Uint8Array | undefined> {
    this.#lastRequestMs = this.#options.runtime.monotonicMs();
    if (chunk >= this.#nextChunk + windowChunks) return undefined;
    for (; this.hasView && this.#nextChunk <= chunk; this.#nextChunk += 1) {
      const result = this.#chunks.next();
      // The request for a skipped chunk may never arrive.
      result.catch(() => {});
      this.#window.set(this.#nextChunk, result);
      this.#window.delete(this.#nextChunk - windowChunks);
    }
    return (await this.#window.get(chunk))?.value;
  }

  close(): void {
    this.#window.clear();
    this.#chunks.return(undefined).catch(() => {});
    this.#releaseView();
  }

  async *#readView(view: MachineView): AsyncGenerator<Uint8Array, undefined> {
    const { runtime, logger, chunkBytes, writtenBytes } = this.#options;
    const pacer = new StreamPacer(runtime, writtenBytes);
    let chunk = 0;
    try {
      const pieces = withEventLoopYields(view.chunks, runtime, bytesPerTurn);
      for await (const stored of toChunks(pieces, chunkBytes)) {
        writeChunkChecksum(stored, chunk, this.file.id);
        chunk += 1;
        this.sentBytes += stored.length;
        this.isComplete = stored.length < checksumBytes + chunkBytes;
        if (this.isComplete) this.#releaseView();
        yield Buffer.from(stored);
        await pacer.waitAfter(this.sentBytes);
      }
    } catch (error) {
      if (this.hasView) logger.warn({ err: error, group: this.file.group }, 'failed to read a Raft snapshot');
      this.#releaseView();
      throw error;
    }
  }

  #releaseView(): void {
    this.#view?.release();
    this.#view = undefined;
  }
}

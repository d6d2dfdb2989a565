// A state machine for tests that records every applied entry, so that a test can see what was applied and in
// which order.

import type { LogPlace, StateMachine } from '../plugin/consensus.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * A state machine that stores each entry as a string and returns the number of entries. A query returns all
 * entries, separated by spaces.
 *
 * @example
 * const machine = new Chronicle();
 * const consensus = raft({ storage })({ ...host.context, machine });
 */
export class Chronicle implements StateMachine {
  /**
   * The log position of each entry that was applied here. Entries restored from a snapshot are not included.
   */
  readonly places: LogPlace[] = [];
  #lines: string[] = [];

  get lines(): readonly string[] {
    return this.#lines;
  }

  apply(entry: Uint8Array, { index, term, floor }: LogPlace): Uint8Array {
    this.#lines.push(decoder.decode(entry));
    this.places.push(floor === undefined ? { index, term } : { index, term, floor });
    return encoder.encode(String(this.#lines.length));
  }

  query(): Uint8Array {
    return encoder.encode(this.#lines.join(' '));
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const state = encoder.encode(JSON.stringify(this.#lines));
    return (async function* () {
      // Split the snapshot in the middle of entries on purpose, to test that the chunks are reassembled
      // correctly.
      for (let at = 0; at < state.length; at += 1_000) yield state.subarray(at, at + 1_000);
    })();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const streaming = new TextDecoder();
    let state = '';
    for await (const chunk of chunks) state += streaming.decode(chunk, { stream: true });
    this.#lines = JSON.parse(state) as string[];
  }
}

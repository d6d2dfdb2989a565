// Makes a restored entity know the keys of all its asks before it handles a call. It runs as soon as its record is
// written, but its stored replies follow in later batches, or never if the import is interrupted. So the key of each
// reply is imported first, as an archived key that expires with the reply. The entity's write makes them all visible.

import type { EntityKey } from '@actor/cluster';
import { keyItemName } from '@actor/core/internal';
import type { RoutedRecord } from './entity-parts.ts';

function hasState({ text }: RoutedRecord): boolean {
  const { state, events = [] } = JSON.parse(text) as { state?: unknown; events?: unknown[] };
  return state !== undefined || events.length > 0;
}

/** Works on records that the cluster has checked. */
export class ReplyKeys {
  /**
   * The expiry times of each entity's replies. Only entities with a state are listed, because the replies are turned
   * into archived deduplication keys, which need a state.
   */
  readonly #windows = new Map<EntityKey | undefined, Set<number>>();

  /** Yields a `keys` record for each reply that follows the record of its entity. */
  async *collect(records: AsyncIterable<RoutedRecord>): AsyncIterable<RoutedRecord> {
    for await (const record of records) {
      if (record.record === 'entity' && hasState(record)) this.#windows.set(record.entity, new Set());
      const windows = this.#windows.get(record.entity);
      if (record.record !== 'reply' || windows === undefined) continue;
      const { key, expiresMs } = JSON.parse(record.text) as { key: string; expiresMs: number };
      windows.add(expiresMs);
      const name = keyItemName(expiresMs, key);
      const { type, id } = record.entity ?? {};
      yield {
        ...record,
        record: 'keys',
        text: JSON.stringify({ record: 'keys', type, id, name, hashes: '' }),
      };
    }
  }

  /** Returns the text of a record. That of an entity also lists the windows of the collected keys. */
  textOf({ record, entity, text }: RoutedRecord): string {
    const added = this.#windows.get(entity);
    if (record !== 'entity' || added === undefined || added.size === 0) return text;
    const { items } = JSON.parse(text) as { items?: { keys?: { windows: number[] } } };
    const windows = [...new Set([...(items?.keys?.windows ?? []), ...added])].sort((a, b) => a - b);
    const listed = JSON.stringify({ ...items, keys: { ...items?.keys, windows } });
    // The last field of a name counts. Encoding the whole record again would turn a state's -0 into 0.
    return `${text.slice(0, text.lastIndexOf('}'))},"items":${listed}}`;
  }
}

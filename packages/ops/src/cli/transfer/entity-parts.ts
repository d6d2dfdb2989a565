// Finds the entities of a file that belong to the one entity that an import selects, such as the history pages of a
// workflow run. Only the application can tell them from a state, so the cluster is asked.

import type { EntityKey, ImportRequest, ImportResult } from '@actor/cluster';
import { type FileRecord, type ExportHeader, readRecords, type ExportSelection } from '@actor/core/internal';
import { queuePosition } from '@actor/core/plugin';

export interface PartsSearch extends ExportSelection {
  readonly attemptId: string;
  /** Reads the file from its start. */
  readonly open: () => AsyncIterable<Uint8Array>;
  readonly sendBatch: (request: ImportRequest) => Promise<ImportResult>;
}

export interface RoutedRecord extends FileRecord {
  /** The entity whose owner imports the record. Undefined if any node can. */
  readonly entity: EntityKey | undefined;
}

export interface SelectedEntity {
  readonly entity: EntityKey;
  /** 0 for the selected entity, 1 for its parts, 2 for their parts, and so on. */
  readonly depth: number;
}

/** Holds the selected entity and all its parts, or nothing if an import is not about one entity. */
export class EntityParts {
  readonly #entities = new Map<string, SelectedEntity>();
  readonly #entitiesByHash = new Map<string, SelectedEntity>();
  #depth = 0;

  /** Reads the file once for each level of parts. */
  static async find({ open, sendBatch, attemptId, ...selection }: PartsSearch): Promise<EntityParts> {
    const found = new EntityParts();
    const { exportId, ...header } = await readHeader(open());
    const { type = header.type, id = header.id } = selection;
    if (type === undefined || id === undefined) return found;
    found.#add({ type, id }, 0);
    const request = { exportId, digest: 'parts', attemptId, replace: true, isCheck: true };
    for (let depth = 0; depth <= found.#depth; depth += 1)
      for await (const record of readRecords(open())) {
        const owner = record.record === 'entity' ? found.entityOf(record) : undefined;
        if (owner?.depth !== depth) continue;
        const { number, position, text } = record;
        // The check of all records reports a problem with this one.
        const { parts = [] } = await sendBatch({
          ...request,
          entity: owner.entity,
          lines: [{ number, position, text }],
        });
        for (const part of parts) found.#add(part, depth + 1);
      }
    return found;
  }

  /** The levels in the order of an import. Parts come first, because an entity may run as soon as it is written. */
  get depths(): readonly number[] {
    return Array.from({ length: this.#depth + 1 }, (_, at) => this.#depth - at);
  }

  get all(): readonly SelectedEntity[] {
    return [...this.#entities.values()];
  }

  /** Returns the selected entity or the part that a record belongs to, if any. */
  entityOf({ type, id, entityHash }: FileRecord): SelectedEntity | undefined {
    if (entityHash !== undefined) return this.#entitiesByHash.get(entityHash);
    return id === undefined ? undefined : this.#entities.get(`${type}/${id}`);
  }

  #add(entity: EntityKey, depth: number): void {
    const key = `${entity.type}/${entity.id}`;
    if (this.#entities.has(key)) return;
    const selected = { entity, depth };
    this.#entities.set(key, selected);
    this.#entitiesByHash.set(queuePosition(key).slice(0, 16), selected);
    this.#depth = depth;
  }
}

async function readHeader(chunks: AsyncIterable<Uint8Array>): Promise<ExportHeader> {
  let header: ExportHeader | undefined;
  const records = readRecords(chunks, (found) => (header = found))[Symbol.asyncIterator]();
  await records.next();
  await records.return?.();
  // `readRecords` has thrown unless the file has a header.
  return header as ExportHeader;
}

// Records in the target store how far the import of one file has come for one entity type. A store accepts messages
// and items only with the write of a key, and this record is that key. A message is therefore inserted by the same write
// that marks it as imported, and no repeated import sends it again, even after it was delivered. Only an
// import that replaces the waiting messages disregards the progress of earlier attempts.
//
// This is a stored format. The key is `TYPE:import:EXPORT_ID`, and the value is a `Progress` object.

import { isActorError } from '@actor/core';
import { newMessageId } from '@actor/core/internal';
import type { ItemChange, NewMessage } from '@actor/core/plugin';
import { changesMaxBytes } from '../../entity-engine/outbox/staged-changes.ts';
import { KeyWriter } from '../../entity-engine/persistence/key-writer.ts';
import type { StoredType } from './stored-type.ts';

export interface Progress {
  /** The hash of the file. Undefined until a record has been imported. */
  readonly digest?: string | undefined;
  /** The position of the last imported message. */
  readonly messages: number;
  /** The position up to which all other records have been imported. */
  readonly records: number;
  /** The attempt that has imported the last message. */
  readonly attemptId?: string | undefined;
}

const changesPerWriteMax = 1_000;
const changeOverheadBytes = 500;
/** Each conflict means that the write of another restore has succeeded. */
const conflictsMax = 1_000;

export class ImportLedger {
  readonly #type: StoredType;
  readonly #sharedKey: string | undefined;
  #writer: KeyWriter;
  #progress: Progress;

  /** @param type - any entity type that uses the store */
  static async open(type: StoredType, key: string): Promise<ImportLedger> {
    return new ImportLedger(type, await KeyWriter.open(type, key));
  }

  /** Opens the key that carries the items of all restores of a type. It records no progress, so they can overlap. */
  static async openForRestore(type: StoredType): Promise<ImportLedger> {
    const key = `${type.name}:import`;
    return new ImportLedger(type, await KeyWriter.open(type, key), key);
  }

  private constructor(type: StoredType, writer: KeyWriter, sharedKey?: string) {
    const { value } = writer.stored;
    this.#type = type;
    this.#sharedKey = sharedKey;
    this.#writer = writer;
    this.#progress = value
      ? (type.typeStore.payloadFormat.decodeEvent(value) as Progress)
      : { messages: 0, records: 0 };
  }

  get progress(): Progress {
    return this.#progress;
  }

  /** @param messagesFor - returns the messages to write together with some of the items, at most one for each */
  async putItems(
    items: readonly ItemChange[],
    messagesFor: (items: readonly ItemChange[]) => readonly NewMessage[] = () => [],
  ): Promise<void> {
    // A write must not name an item twice.
    const unique = new Map(items.map((item) => [Buffer.from(item.name).toString('latin1'), item]));
    for (const part of this.#split([...unique.values()], ({ value }) => value?.length ?? 0))
      for (let conflicts = 0; ; conflicts++)
        try {
          await this.#write(this.#progress, { send: messagesFor(part), items: part });
          break;
        } catch (error) {
          const isConflict = isActorError(error, 'ACTOR_LEASE_LOST');
          if (this.#sharedKey === undefined || !isConflict || conflicts === conflictsMax) throw error;
          this.#writer = await KeyWriter.open(this.#type, this.#sharedKey);
        }
  }

  async send(
    { digest, attemptId }: Pick<Progress, 'digest' | 'attemptId'>,
    messages: readonly { readonly position: number; readonly message: NewMessage }[],
  ): Promise<void> {
    for (const part of this.#split(messages, ({ message }) => message.content.length)) {
      const progress = { ...this.#progress, digest, attemptId, messages: part.at(-1)?.position ?? 0 };
      await this.#write(progress, { send: part.map(({ message }) => message), items: [] });
    }
  }

  markImported(digest: string, position: number): Promise<void> {
    return this.#write({ ...this.#progress, digest, records: position });
  }

  async #write(
    progress: Progress,
    changes?: { send: readonly NewMessage[]; items: readonly ItemChange[] },
  ): Promise<void> {
    const { typeStore, runtime } = this.#type;
    // The token keeps the store from taking the write of a concurrent import for a retry of this one.
    const value = typeStore.payloadFormat.encodePayload({ ...progress, token: newMessageId(runtime) });
    await this.#writer.save(value, changes && { changes: { ...changes, consume: [] } });
    this.#progress = progress;
  }

  /** Splits changes into parts that each fit into one write. */
  *#split<T>(changes: readonly T[], bytesOf: (change: T) => number): Iterable<readonly T[]> {
    const maxBytes = Math.min(changesMaxBytes, this.#type.typeStore.store.valueMaxBytes) / 2;
    let part: T[] = [];
    let bytes = 0;
    for (const change of changes) {
      const size = bytesOf(change) + changeOverheadBytes;
      if (part.length > 0 && (part.length === changesPerWriteMax || bytes + size > maxBytes)) {
        yield part;
        [part, bytes] = [[], 0];
      }
      part.push(change);
      bytes += size;
    }
    if (part.length > 0) yield part;
  }
}

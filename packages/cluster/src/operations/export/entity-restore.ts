// Replaces an entity with a single write, which switches its state, its items and its reminders at once. The entity
// must not be active.

import { newMessageId } from '@actor/core/internal';
import type { ItemChange, StateTimes, StoredState } from '@actor/core/plugin';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import { cleanupMessage } from '../../entity-engine/collections/item-cleanup.ts';
import { findLostItems } from '../../entity-engine/collections/lost-items.ts';
import type { HandledMessage } from '../../entity-engine/persistence/outbox-marker.ts';
import { blankTombstone, writeTokenPrefix } from '../../entity-engine/persistence/stored-entry.ts';
import type { EntityEncoder } from './entity-encoder.ts';
import type { KeyWriter } from '../../entity-engine/persistence/key-writer.ts';
import type { EntityRecord } from './records.ts';
import type { ImportRequest } from './requests.ts';
import { decodeState, outboxMetadataOf, partsOf, type StoredType } from './stored-type.ts';

type Attempt = Pick<ImportRequest, 'attemptId' | 'replacesMessages'>;

/** What the hook `beforeRestore` adds to the restored entity. */
export interface RestoreAdditions {
  readonly addedItems: readonly ItemChange[];
  /** The names of reminders that are due at once, which are also the names of their messages. */
  readonly addedReminders: readonly string[];
}

/** The size that counts towards the limit of an entity's reminders, as for its expiry. */
const addedReminderBytes = 120;

const tokenPrefixOf = (attemptId: string): string => `${writeTokenPrefix}${attemptId}:`;

/** Returns the write token of a restore. It names the attempt, and differs from that of any other write. */
export const createRestoreToken = (attemptId: string, { runtime }: StoredType): string =>
  tokenPrefixOf(attemptId) + newMessageId(runtime);

/** Returns true if the entity's last write was a restore by this attempt. */
export function isRestoredBy(
  attemptId: string,
  { typeStore }: StoredType,
  { value, events }: StoredState,
): boolean {
  if (value === undefined || events.length > 0) return false;
  try {
    const [, ...strings] = typeStore.payloadFormat.decodeEntry(value);
    return strings.some((text) => text.startsWith(tokenPrefixOf(attemptId)));
  } catch {
    // No restore has written a state that can't be decoded.
    return false;
  }
}

/** Throws if the hook `refuseRestore` or `refuseReplace` objects to replacing the stored state with the record's. */
export function requireRestorable(
  type: StoredType,
  encoder: EntityEncoder,
  record: EntityRecord,
  stored: StoredState,
  isAlone: boolean,
): void {
  const refuse = type.config.hooks?.[isAlone ? 'refuseRestore' : 'refuseReplace'];
  if (refuse === undefined) return;
  let current: unknown;
  try {
    current = decodeState(type, record.id, stored)?.state;
  } catch {
    // A state that can't be decoded is a reason to restore the entity.
  }
  const exported = encoder.encodeParts(record, () => []);
  const why = refuse(decodeState(type, record.id, exported)?.state, current);
  if (why !== undefined)
    throw new Error(`${encoder.key} can't be ${isAlone ? 'restored by itself' : 'replaced'}: ${why}`);
}

/** Resolves with the entity's reminder record after the write. */
export async function restoreEntity(
  type: StoredType,
  encoder: EntityEncoder,
  record: EntityRecord,
  options: Attempt & RestoreAdditions & { readonly writer: KeyWriter },
): Promise<StateTimes | undefined> {
  const { writer, addedItems, addedReminders, attemptId, replacesMessages = false } = options;
  const { typeStore, runtime } = type;
  const { stored } = writer;
  const reminders = new Map(encoder.decodeReminders(record));
  for (const message of addedReminders) {
    const course = { dueMs: runtime.wallMs() };
    reminders.set(message, { token: newMessageId(runtime), message, bytes: addedReminderBytes, course });
  }
  const times = encoder.timesOf(reminders, stored.times);
  // The entity must still know which waiting messages it has handled, or they would be delivered a second time. But it
  // must not skip those that the file inserts again, so they then leave their queues instead.
  let handled = readHandled(type, stored);
  if (replacesMessages && handled.length > 0) {
    await type.dequeueHandled?.(encoder.key, handled);
    handled = [];
  }
  const withItems = addedItems.length === 0 ? record : { ...record, items: record.items ?? {} };
  const markers = [...encoder.outboxMarkers(withItems, handled), createRestoreToken(attemptId, type)];
  const value = encoder.encodeAsSnapshot(record, markers);
  const items = (await typeStore.store.supportsOutbox()) ? typeStore.store.queueStore?.items : undefined;
  // The search also finds the items that an interrupted attempt has left behind.
  const generations = items === undefined ? [] : await findLostItems(items, encoder.key);
  const obsolete = generations.filter(
    ({ from }) => Buffer.compare(from, encoder.itemNames.allItemsRange.from) !== 0,
  );
  const send = [...obsolete.map((range) => cleanupMessage(range, runtime)), ...encoder.keyCleanups(record)];
  const changes =
    send.length + addedItems.length === 0 ? undefined : { send, consume: [], items: addedItems };
  if (value !== undefined)
    await writer.save(value, { row: encoder.rowOf({ value, events: [] }), times, changes });
  // The sweep of the messages needs the token, also of an entity without a state.
  else if (changes === undefined && handled.length === 0 && !(replacesMessages && items !== undefined))
    await writer.delete(times);
  else
    await writer.save(typeStore.payloadFormat.encodeTombstone(blankTombstone, markers), {
      row: 'unlisted',
      usesReserve: true,
      times,
      changes,
    });
  return times ?? stored.times;
}

/** Returns the parts that the stored state names, and the record's doesn't. */
export function findObsoleteParts(
  type: StoredType,
  encoder: EntityEncoder,
  record: EntityRecord,
  stored: StoredState,
): readonly EntityKey[] {
  if (type.config.parts === undefined) return [];
  const keyOf = (part: EntityKey): string => `${part.type}/${part.id}`;
  const kept = new Set(
    partsOf(
      type,
      record.id,
      encoder.encodeParts(record, () => []),
    ).map(keyOf),
  );
  try {
    return partsOf(type, record.id, stored).filter((part) => !kept.has(keyOf(part)));
  } catch {
    // A state that can't be decoded is a reason to restore the entity.
    return [];
  }
}

function readHandled(type: StoredType, stored: StoredState): readonly HandledMessage[] {
  try {
    return outboxMetadataOf(type, stored).handled ?? [];
  } catch {
    // A state that can't be decoded is a reason to restore the entity.
    return [];
  }
}

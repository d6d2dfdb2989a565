// Keeps in the browser what the server hasn't confirmed yet, so that it survives a reload: edits in IndexedDB, and
// changes of a document's title and access in localStorage. All tabs of a guest share both, and either is safe to repeat.

import { delMany, getMany, keys, set } from 'idb-keyval';
import { fromBase64, toBase64 } from 'lib0/buffer';
import { guestKey } from './api.ts';

const prefixOf = (id: string): string => `${guestKey}/${id}/`;
const editPrefixOf = (id: string): string => `${prefixOf(id)}edit:`;

/** Without IndexedDB, no edit was kept there. `keepEdit` reports the failure. */
const allKeys = async (): Promise<string[]> => [
  ...new Set([...(await keys<string>().catch(() => [])), ...Object.keys(localStorage)]),
];

export const documentsWithUnsent = async (): Promise<string[]> =>
  (await allKeys()).filter((key) => key.startsWith(`${guestKey}/`)).map((key) => key.split('/')[1] ?? '');

/** The edits that IndexedDB hasn't committed. It aborts those when the page closes, so they go to localStorage then. */
const uncommitted = new Map<string, Uint8Array>();
addEventListener('pagehide', () => {
  // An edit that doesn't fit stays empty, so that the next visit can report its loss.
  for (const key of uncommitted.keys()) localStorage.setItem(key, '');
  try {
    for (const [key, update] of uncommitted) localStorage.setItem(key, toBase64(update));
  } catch {
    // The later edits depend on this one.
  }
});

export const newEditKey = (id: string): string => editPrefixOf(id) + crypto.randomUUID();

export async function keepEdit(key: string, update: Uint8Array): Promise<void> {
  uncommitted.set(key, update);
  await set(key, update);
  uncommitted.delete(key);
}

export async function forgetEdits(forgotten: string[]): Promise<void> {
  for (const key of forgotten) {
    uncommitted.delete(key);
    localStorage.removeItem(key);
  }
  await delMany(forgotten).catch(console.error);
}

export async function readEdits(
  id: string,
): Promise<{ keys: string[]; updates: Uint8Array[]; hasLoss: boolean }> {
  const own = (await allKeys()).filter((key) => key.startsWith(editPrefixOf(id)));
  const committed = await getMany<Uint8Array | undefined>(own).catch(() => []);
  const updates = own.map((key, index) => committed[index] ?? fromBase64(localStorage.getItem(key) ?? ''));
  const hasLoss = own.some((key, index) => !committed[index] && localStorage.getItem(key) === '');
  return { keys: own, updates: updates.filter(({ length }) => length > 0), hasLoss };
}

/** A later change of a field replaces an earlier one. */
export type Field = 'create' | 'delete' | 'title' | 'link' | `member:${string}`;

export const keepChange = (id: string, field: Field, value: string): void =>
  localStorage.setItem(prefixOf(id) + field, value);

export function readChanges(id: string): Map<Field, string> {
  const own = Object.keys(localStorage).filter(
    (key) => key.startsWith(prefixOf(id)) && !key.startsWith(editPrefixOf(id)),
  );
  return new Map(
    own.map((key) => [key.slice(prefixOf(id).length) as Field, localStorage.getItem(key) ?? '']),
  );
}

/** Forgets a change, unless the user has changed its field again. */
export function forgetChange(id: string, field: Field, value: string): void {
  if (localStorage.getItem(prefixOf(id) + field) === value) localStorage.removeItem(prefixOf(id) + field);
}

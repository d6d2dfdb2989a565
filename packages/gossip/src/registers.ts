// The keys of `propose` and `read`: a shared map of plain bytes, for those who ask any consensus alike.
import { ActorError, type ProposeOptions, type ReadOptions, type Receipt } from '@actor/core';
import type { SharedState } from './crdt/shared-state.ts';

/** No shared map of a program has this name. */
const map = 'consensus registers\n';
const nothing = new Uint8Array();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID without a key. */
export function writeRegister(state: SharedState, value: Uint8Array, { key }: ProposeOptions): Receipt {
  if (key === undefined || key === '') {
    const why = 'Gossip orders nothing: a value needs a key, of which the last writer wins.';
    throw new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'key' }, outcome: 'none' });
  }
  // A read names its key in UTF-8, which has no lone surrogates.
  const name = { kind: 'entry', map, key: key.toWellFormed(), by: '', type: 'register' } as const;
  const time = state.now(state.entries.find(map, name.key, ''));
  state.write({ ...name, time, writer: state.replica, value: new Uint8Array(value) });
  return { kind: 'accepted', version: `${time}@${state.replica}`, seenBy: 1 };
}

/** What this node has for the key that the query names; no bytes when there is nothing. */
export function readRegister(
  state: SharedState,
  { query = nothing, level = 'stale' }: ReadOptions,
): Uint8Array {
  if (level !== 'stale') {
    const why = `Gossip can't promise a read of the level "${level}"; it has what it has heard.`;
    throw new ActorError('ACTOR_CONFIG_INVALID', why, {
      details: { path: 'level', value: level },
      outcome: 'none',
    });
  }
  const entry = state.entries.find(map, decoder.decode(query), '');
  return (entry?.type === 'register' ? entry.value : undefined) ?? nothing;
}

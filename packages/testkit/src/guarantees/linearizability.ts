// Checks that entity replies are linearizable, by comparing them with a register that handles the calls
// sequentially.

import { checkLinearizability, kvRegister, type Operation } from '@actor/core/testkit';
import type { History, Recorded } from '../history.ts';
import type { Violation } from './violation.ts';

type RecordedCall = Recorded & { readonly kind: 'called' };

/**
 * Returns a violation if the recorded entity replies are not linearizable.
 * @example
 * expect(checkAnswers(result.history)).toEqual([]);
 */
export function checkAnswers(history: History): readonly Violation[] {
  const calls = new Map<number, RecordedCall>();
  const states = new Map<number, string>();
  const receivers = new Map<number, string>();
  const withoutEffect = new Set<number>();
  for (const event of history) {
    if (event.kind === 'called') calls.set(event.id, event);
    if (event.kind === 'received') receivers.set(event.id, event.by);
    if (event.kind === 'settled' && event.outcome === 'none') withoutEffect.add(event.id);
    if (event.kind !== 'answered') continue;
    states.set(event.id, event.state);
    // Find out which entity state each put was applied to, even if the put got no reply. Each put writes its
    // own message id as the value, so a later reply with that value identifies the put. A put that got no
    // reply and whose value was never read is treated as not having happened.
    if (event.value !== null) states.set(event.value, event.state);
  }
  const operations = history.flatMap((event): Operation[] => {
    if (event.kind !== 'called' && event.kind !== 'answered') return [];
    if (withoutEffect.has(event.id)) return [];
    const call = calls.get(event.id);
    const state = states.get(event.id);
    if (call === undefined || (state === undefined && call.f !== 'delete')) return [];
    const type = event.kind === 'called' ? 'invoke' : 'ok';
    const timeNs = Math.round(event.atMs * 1_000_000);
    // The linearizability checker groups operations by a key. The key is the entity's id if its state is
    // persisted, and otherwise the id of the actor instance. Only the reply says which key applies, so a
    // delete that got no reply is added under both keys. That is harmless: the wrong key has no other
    // operations, so it can't cause a violation.
    const keys = state === undefined ? [call.entity, receivers.get(event.id)] : [state];
    return keys.flatMap((key, at) =>
      key === undefined
        ? []
        : [{ process: at === 0 ? event.id : -event.id, type, f: call.f, key, value: event.value, timeNs }],
    );
  });
  const result = checkLinearizability(operations, kvRegister);
  return result.verdict === 'illegal' ? [{ promise: 'answers', text: result.explanation }] : [];
}

// Compares what the clients were told with what has happened. A call takes effect at most once: exactly once if it
// succeeded, and never if it was refused or ended with the outcome `none`. A read shows every acknowledged entry.

export interface CallRecord {
  readonly number: number;
  readonly kind: 'add' | 'plain add' | 'note' | 'run' | 'tip' | 'run note';
  /** The id of the ledger or the order. */
  readonly id: string;
  /** True if a request was delivered twice. The client sees one response, which can't speak for the other request. */
  readonly isDuplicated: boolean;
  /** The activations of the ledger that have handled the call. */
  readonly activations: Set<object>;
  /** Undefined while the call is open. */
  ending?: 'done' | 'refused' | 'none' | 'unknown';
  /** The reply, or the error's code. */
  reply?: unknown;
}

export interface ReadRecord {
  readonly id: string;
  /** The calls that had succeeded when the read began. */
  readonly acknowledged: readonly number[];
  readonly entries: readonly number[];
}

export const isForLedger = ({ kind }: CallRecord): boolean => kind.endsWith('add') || kind === 'note';

/**
 * Returns what is wrong with a call, if anything.
 * @param effects - The positions of the call's entries in its ledger, or the keys of the steps that acted on it.
 */
export function judgeCall(call: CallRecord, effects: readonly unknown[]): string | undefined {
  const { kind, ending, reply, isDuplicated, activations, number } = call;
  // A run may end before it takes a message that it has stored.
  const least = ending === 'done' && kind !== 'run note' ? 1 : 0;
  // Only a reliable ask stores its refusal. A refused plain ask writes nothing, so the entity's next owner may run its copy.
  const isRefusalLost = kind === 'plain add' && activations.size > 1;
  const isFinal = !isDuplicated || (ending === 'refused' && !isRefusalLost);
  const most = (ending === 'refused' || ending === 'none') && isFinal ? 0 : 1;
  const expected = kind.endsWith('note') ? undefined : isForLedger(call) ? effects[0] : number;
  const isRight =
    effects.length >= least && effects.length <= most && (ending !== 'done' || reply === expected);
  if (isRight) return undefined;
  return `The call ${JSON.stringify({ ...call, activations: activations.size })} has the effects ${JSON.stringify(effects)}.`;
}

export function judgeRead(
  { id, acknowledged, entries }: ReadRecord,
  final: readonly number[],
): string | undefined {
  if (entries.some((entry, at) => entry !== final[at]))
    return `A read of ${id} returned [${entries.join()}], which is not how [${final.join()}] begins.`;
  const missing = acknowledged.filter((number) => !entries.includes(number));
  return missing.length === 0 ? undefined : `A read of ${id} lacks the acknowledged calls ${missing.join()}.`;
}

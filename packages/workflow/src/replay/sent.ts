// Compares what a run has sent with what a replay of its history would send: calls to entities, starts of children and
// replies to asks. The history has only hashes of most of these. Whatever has no hash is accepted.

import type { ChildAddress, HistoryEntry, RunHistory, StartedStep } from '../contract/status.ts';
import type { Call } from '../history/calls.ts';
import type { Receipt } from '../history/receipts.ts';
import type { CallRecord } from '../history/records.ts';
import { hashInputs, hashSerialized } from '../history/starts.ts';
import { stepIdOf } from '../history/step-id.ts';
import type { Serialized } from '../history/values.ts';

/** The receiver and the payload of a request of the workflow function. */
interface Request {
  readonly name: string;
  readonly call?: Call | undefined;
  readonly read?: Call | undefined;
  readonly child?: ChildAddress | undefined;
  readonly childInput?: Serialized;
}

type CallHashes = Pick<CallRecord, 'payloadHash' | 'receiverHash'>;

export const hashValue = (value: Serialized): string => hashInputs([value]).slice(0, 11);

/** Hashes a reply exactly, as a node of the previous release hashes what it finds in a history. */
export const hashReply = (value: Serialized): string => hashSerialized([value]).slice(0, 11);

export const hashCall = ({ to, method, payload }: Call): CallHashes => ({
  payloadHash: hashValue(payload),
  receiverHash: hashValue(JSON.stringify([to.type, to.id, method])),
});

export const callHashesOf = (record: CallRecord | undefined): CallHashes | undefined =>
  record && { payloadHash: record.payloadHash, receiverHash: record.receiverHash };

const differs = (recorded: string | undefined, computed: string | undefined): boolean =>
  recorded !== undefined && recorded !== computed;

export const hashRead = ({ to, payload }: Call): string =>
  hashValue(`[${JSON.stringify([to.type, to.id])},${payload ?? 'null'}]`);

/** Says how the record of a call or a read differs from a request. A read and an ask may replace each other. */
export function describeChangedCall(
  sent: Pick<HistoryEntry, 'payloadHash' | 'receiverHash' | 'readHash'>,
  { name, call, read }: Request,
): string | undefined {
  if (read !== undefined && differs(sent.readHash, hashRead(read)))
    return `read "${name}" from another entity or with other parameters`;
  if (call === undefined) return undefined;
  const { payloadHash, receiverHash } = hashCall(call);
  if (differs(sent.receiverHash, receiverHash)) return `sent the call "${name}" to another entity or ask`;
  // The previous release has hashed the fields of an error too, and the wording of an error changes with its library.
  if (call.payload?.includes('{"$error":') === true) return undefined;
  return differs(sent.payloadHash, payloadHash) ? `sent the call "${name}" with another payload` : undefined;
}

export const explainChange = (what: string): string =>
  `The run has ${what} than the code computes. Use run.since to keep the old value for runs that have already sent it.`;

function describeChangedRequest(sent: HistoryEntry | StartedStep, request: Request): string | undefined {
  const { child, childInput } = request;
  if (child === undefined) return describeChangedCall(sent, request);
  if (sent.child !== undefined && (sent.child.workflow !== child.workflow || sent.child.id !== child.id))
    return `started the child "${sent.name}" with another workflow or id`;
  return differs(sent.payloadHash, hashValue(childInput))
    ? `started the child "${sent.name}" with another input`
    : undefined;
}

/**
 * Returns a step for which the code computes another message than the run has sent, if there is one.
 * @param replayed - The replies that the code has given during the replay.
 */
export function findChangedMessage(
  { entries, started = [], replies = [], strict }: RunHistory,
  steps: ReadonlyMap<string, { readonly request: Request }>,
  replayed: readonly Receipt[],
): { readonly step: string; readonly why: string } | undefined {
  // After `retry()`, the unchanged code of a non-strict round can take a new path, and give a step's name to another child.
  if (strict !== true) return undefined;
  const describe = (step: string, what: string): { step: string; why: string } => ({
    step,
    why: explainChange(what),
  });
  for (const sent of [...entries, ...started]) {
    const request = steps.get(stepIdOf(sent))?.request;
    const what = request && describeChangedRequest(sent, request);
    if (what !== undefined) return describe(sent.name, what);
  }
  for (const { name, key, hash } of replies) {
    // A key can be used again once its receipt is evicted, so a replay may give several replies under one key.
    const given = replayed.filter((one) => one.name === name && one.key === key);
    // The previous release has stored a reply without its undefined fields.
    const hashes = given.flatMap(({ answer }) => [hashReply(answer?.value), hashValue(answer?.value)]);
    if (given.length > 0 && !hashes.includes(hash))
      return describe(name, `answered "${name}" with another reply`);
  }
  return undefined;
}

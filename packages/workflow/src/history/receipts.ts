// The deduplication keys and replies that a run stores, so that it never accepts a message twice. When space
// runs out, old replies are evicted first, then expired keys, then old keys, and last the keys of unanswered asks. A
// key that the caller chose then moves to the keys of the run's entity: see runs/archived-keys.ts. A run handle marks
// its own retries, and the run rejects a retry whose key may have been evicted.

import { serializedByteLength, type Serialized } from './values.ts';

/** Records that a message has arrived. This is a stored format. */
export interface Receipt {
  readonly name: string;
  readonly key: string;
  readonly answer?: { readonly value?: Serialized } | undefined;
  /** True if the workflow function gave the reply outside any step, so that a replay computes it again. */
  readonly isReplayed?: boolean | undefined;
  /** True if the message is an ask that has no reply yet. */
  readonly isOpen?: boolean | undefined;
  /** True if the ask was answered but the reply has been evicted. */
  readonly isAnswerDropped?: boolean | undefined;
  /** The time at which the call arrived, if that is known. */
  readonly atMs?: number | undefined;
  /** The time until which the call may be repeated. The receipt outlives its run until then. */
  readonly untilMs?: number | undefined;
  /** True if the call went to an earlier run with this id. */
  readonly isOfEarlierRun?: boolean | undefined;
  /** A hash of the payload, if a client sent it. */
  readonly digest?: string | undefined;
  /** For an ask with a chosen key, the hash of its `subject`, or empty if it had none. If it is missing, the user is unknown. */
  readonly user?: string | undefined;
  /** For a start that found a run, that run's token. */
  readonly token?: string | undefined;
}

/** The fields of a history that hold receipts. */
interface ReceiptLog {
  readonly receipts: Receipt[];
  evictedReceiptMs?: number | undefined;
}

const receiptsMax = 1_000;
const receiptsMaxBytes = 150_000;
/** Evicting keys costs a snapshot, so many are evicted at once. */
const evictedAtOnce = 100;

/** Evicts keys if `addReceipt` would otherwise have to, and returns their receipts. */
export function makeRoomFor(log: ReceiptLog, next: Receipt): readonly Receipt[] {
  const { receipts } = log;
  const closedCount = receipts.reduce((sum, { isOpen = false }) => sum + Number(!isOpen), 0);
  const bytes = receipts.reduce((sum, one) => sum + keyBytes(one), keyBytes(next));
  if (closedCount < receiptsMax && bytes <= receiptsMaxBytes) return [];
  const evicted = sortByPriority(receipts)
    .filter(({ isOpen = false }) => !isOpen)
    .slice(-evictedAtOnce);
  recordEviction(log, evicted);
  receipts.splice(0, Infinity, ...receipts.filter((one) => !evicted.includes(one)));
  return evicted;
}

/** Appends a receipt to the list, which is ordered oldest first, and evicts whatever exceeds the limits. */
export function addReceipt(log: ReceiptLog, receipt: Receipt): void {
  const { receipts } = log;
  const at = receipts.findIndex(({ name, key }) => key === receipt.key && name === receipt.name);
  // Only the first reply to an ask counts, so a second reply is ignored even if the first has been evicted.
  if (receipts[at]?.isAnswerDropped === true) return;
  const [earlier] = at < 0 ? [] : receipts.splice(at, 1);
  const { isOpen: _, answer: __, ...identity } = earlier ?? receipt;
  receipts.push({ ...identity, ...receipt });
  const bytes = receipts.reduce(
    (sum, one) => sum + keyBytes(one) + serializedByteLength(one.answer?.value),
    0,
  );
  if (receipts.length > receiptsMax || bytes > receiptsMaxBytes)
    receipts.splice(0, Infinity, ...evictToFit(log));
}

function evictToFit(log: ReceiptLog): readonly Receipt[] {
  const newestFirst = log.receipts.toReversed();
  let freeBytes = receiptsMaxBytes;
  const reserve = (bytes: number): boolean => {
    if (bytes > freeBytes) return false;
    freeBytes -= bytes;
    return true;
  };
  const sorted = sortByPriority(log.receipts);
  const retained = new Set(
    [true, false]
      .flatMap((open) => sorted.filter(({ isOpen = false }) => isOpen === open).slice(0, receiptsMax))
      .filter((one) => reserve(keyBytes(one))),
  );
  recordEviction(
    log,
    newestFirst.filter((one) => !retained.has(one)),
  );
  return newestFirst
    .filter((one) => retained.has(one))
    .map((one) =>
      reserve(serializedByteLength(one.answer?.value))
        ? one
        : { ...one, answer: undefined, isAnswerDropped: true },
    )
    .reverse();
}

/** Returns the unexpired receipts and then the expired ones, each newest first. */
function sortByPriority(receipts: readonly Receipt[]): readonly Receipt[] {
  const nowMs = lastArrivalMs(receipts);
  return receipts.toReversed().sort((a, b) => Number(hasExpired(a, nowMs)) - Number(hasExpired(b, nowMs)));
}

function recordEviction(log: ReceiptLog, evicted: readonly Receipt[]): void {
  const nowMs = lastArrivalMs(log.receipts);
  for (const one of evicted)
    log.evictedReceiptMs = Math.max(log.evictedReceiptMs ?? 0, hasExpired(one, nowMs) ? 0 : (one.atMs ?? 0));
}

const lastArrivalMs = (receipts: readonly Receipt[]): number =>
  Math.max(...receipts.map(({ atMs = 0 }) => atMs));
const hasExpired = ({ untilMs = Infinity }: Receipt, nowMs: number): boolean => untilMs <= nowMs;
const keyBytes = ({ name, key }: Receipt): number => name.length + key.length;

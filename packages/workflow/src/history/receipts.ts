// The keys and replies that a run remembers, so that it takes no message twice. When space runs out, old replies go first, then old keys.
// The keys of unanswered asks go last, because their callers are still retrying.

import { bytesOf, type Kept } from './values.ts';

/** Records that a message has arrived. This is a stored format. */
export interface Receipt {
  readonly name: string;
  readonly key: string;
  readonly answer?: { readonly value?: Kept } | undefined;
  /** The message is an ask that has no reply yet. */
  readonly isOpen?: boolean | undefined;
  /** The ask was answered, but the reply is no longer stored. */
  readonly isAnswerDropped?: boolean | undefined;
}

const receiptsMax = 1_000;
const receiptsMaxBytes = 150_000;

/** Adds a receipt to the list, which has the oldest first, and evicts what exceeds the limits. */
export function addReceipt(receipts: Receipt[], receipt: Receipt): void {
  const at = receipts.findIndex(({ name, key }) => key === receipt.key && name === receipt.name);
  // The first reply counts.
  if (receipts[at]?.isAnswerDropped === true) return;
  if (at >= 0) receipts.splice(at, 1);
  receipts.push(receipt);
  const bytes = receipts.reduce((sum, one) => sum + keyBytes(one) + bytesOf(one.answer?.value), 0);
  if (receipts.length > receiptsMax || bytes > receiptsMaxBytes)
    receipts.splice(0, Infinity, ...fitted(receipts));
}

function fitted(receipts: readonly Receipt[]): readonly Receipt[] {
  const newestFirst = receipts.toReversed();
  let freeBytes = receiptsMaxBytes;
  const takesSpace = (bytes: number): boolean => {
    if (bytes > freeBytes) return false;
    freeBytes -= bytes;
    return true;
  };
  const retained = new Set(
    [true, false]
      .flatMap((open) => newestFirst.filter(({ isOpen = false }) => isOpen === open).slice(0, receiptsMax))
      .filter((one) => takesSpace(keyBytes(one))),
  );
  return newestFirst
    .filter((one) => retained.has(one))
    .map((one) =>
      takesSpace(bytesOf(one.answer?.value)) ? one : { name: one.name, key: one.key, isAnswerDropped: true },
    )
    .reverse();
}

const keyBytes = ({ name, key }: Receipt): number => name.length + key.length;

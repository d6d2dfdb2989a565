// How a stream follows the state of its actor: it looks at once, and again after each change.

import type { FeedSource } from '@actor/core';

/** A slow reader skips to the present, so nothing piles up for it. Ends with the signal. */
export async function* nowAndOnChange(
  changes: Pick<FeedSource<void>, 'open'>,
  signal: AbortSignal,
): AsyncGenerator<void> {
  const feed = changes.open({ signal, bufferMax: 1 });
  try {
    yield;
    yield* feed;
  } finally {
    await feed.return?.();
  }
}

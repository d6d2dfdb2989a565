// A subscription to a topic. Its stream carries one number for each session that takes it: that of the last value before. News come beside
// the stream, and their numbers say what was missed.

import { request, retrying } from './request.ts';
import type { NewsListener, Session } from './session.ts';
import { fromWire } from './wire/values.ts';

export function subscribe(
  session: Session,
  topic: string,
  listener: (value: unknown, missed: number) => void,
  onError: (error: unknown) => void,
): () => void {
  // `close()` ends a subscription silently, but subscribing afterwards is a mistake.
  const wasClosed = session.closing;
  const over = new AbortController();
  const { signal } = over;
  let last = Infinity;
  let takenBy: string | undefined;
  let gap = 0;
  let retry = retrying(session, Infinity, signal);
  const begin = (n: unknown): void => {
    // Nobody knows what was published between two sessions.
    if (last < Infinity) gap = Infinity;
    last = n as number;
    takenBy = session.id;
    retry = retrying(session, Infinity, signal);
  };
  const hear: NewsListener = (name, n, json) => {
    if (name !== topic || takenBy !== session.id || n <= last || signal.aborted) return;
    const missed = gap + n - last - 1;
    [last, gap] = [n, 0];
    listener(fromWire(json), missed);
  };
  const follow = async (): Promise<void> => {
    for (;;)
      await request(session, ['subscribe', { to: topic }], undefined, { signal }, begin).catch((error) =>
        retry(error),
      );
  };
  session.newsListeners.add(hear);
  void follow().catch((error: unknown) => {
    session.newsListeners.delete(hear);
    if (!signal.aborted && (wasClosed || !session.closing)) onError(error);
  });
  return () => over.abort();
}

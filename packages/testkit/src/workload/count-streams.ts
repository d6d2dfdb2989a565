// The workload's streams, which count from 1 to a given number: the handler, and the client that reads them.

import type { SimulatedProcess } from '../simulated-process.ts';
import type { CountStreamPayload, Target } from './contract.ts';
import type { MessageLog } from './message-log.ts';
import { sleep } from './sleep.ts';

type Ctx = Parameters<typeof sleep>[0];

/**
 * Returns a handler for a counting stream. It calls `begin` and `end` to record its start and finish in the
 * history.
 */
export const createCountHandler = <C>(
  begin: (ctx: C, id: number) => void,
  end: (ctx: C, id: number) => void,
): ((ctx: C & Ctx, asked: CountStreamPayload) => AsyncGenerator<number>) =>
  async function* (ctx, { id, from, to, everyMs }) {
    begin(ctx, id);
    try {
      for (let value = from; value <= to; value += 1) {
        if (everyMs > 0) await sleep(ctx, everyMs);
        yield value;
      }
    } finally {
      end(ctx, id);
    }
  };

/**
 * Reads a counting stream and records its values in the history. At random, the read is cancelled or stops
 * early. Half of the reads use the `resume` option, which reopens the stream with a new message after a
 * failure, so those streams must complete despite failures.
 */
export function readCountStream(
  { random, runtime, record, nextId, id: process }: SimulatedProcess,
  log: MessageLog,
  { ref, name }: Target,
): void {
  const isFollowed = random.chance(0.5);
  const [to, everyMs] = [random.below(40), random.pick([0, 1, 20])];
  const ask = (from: number): CountStreamPayload => ({
    id: log.recordSent('stream', name),
    from,
    to,
    everyMs,
  });
  let opening = ask(1);
  const resume = (last = 0): CountStreamPayload => {
    log.recordAbandoned(opening.id);
    opening = ask(last + 1);
    return opening;
  };
  const id = isFollowed ? nextId() : opening.id;
  const controller = new AbortController();
  if (random.chance(0.2)) runtime.after(random.below(500), () => controller.abort(new Error('cancelled')));
  const breakAt = random.chance(0.2) ? random.below(to + 1) : Infinity;
  const consume = async (): Promise<void> => {
    let count = 0;
    const { signal } = controller;
    const options = { signal, aheadMax: 1 + random.below(16), ...(isFollowed && { resume }) };
    for await (const value of ref.stream.count(opening, options)) {
      record({ kind: 'item', id, value });
      count += 1;
      if (count === breakAt) throw new Error('enough');
    }
  };
  record({ kind: 'opened', id, process, to, isFollowed });
  log.recordSettlement(id, consume()).catch(() => {
    if (isFollowed) log.recordAbandoned(opening.id);
  });
}

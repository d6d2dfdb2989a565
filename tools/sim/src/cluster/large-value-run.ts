// The workload for large values. Bursts of large replies, messages and stream values fill the send queues, which must
// not affect small calls or end a stream. Entities send binary data near the store's limit through the outbox.
import { replicatedState } from '@actor/cluster';
import { actor, ask, durable, isActorError, protocol, reliable, stream, tell } from '@actor/core';
import type { SimulatedConfig, SimulatedProcess } from '@actor/testkit';
import type { Violation } from '@actor/testkit/plugin';
import type { Program } from './ticket-run.ts';

/** A few values fill the window, and about ten fill the queue of replies. */
export const smallSendQueues: Partial<SimulatedConfig> = {
  remoting: { windowMaxBytes: 200_000, windowMaxFrames: 1_024, frameMaxBytes: 400_000 },
};
const largeLengths = [20_000, 120_000, 270_000];
/** With its Base64, the largest message still fits into an entry of the simulation's small log. */
const valueMaxBytes = 9_000;
/** An upper bound for what a write counts besides the data: the rest of the message, and the reply. */
const overheadBytes = 1_000;
const [smallCallMs, burstMs, sendMs] = [200, 4_000, 600];

const Source = protocol('source', {
  echo: ask<Uint8Array, number>(),
  make: ask<number, Uint8Array>(),
  follow: stream<readonly number[], Uint8Array>(),
});
const createData = (length: number): Uint8Array => new Uint8Array(length).fill(length % 251);
const isIntact = (data: Uint8Array, length: number): boolean =>
  Buffer.compare(data, createData(length)) === 0;

const source = actor(Source, {
  on: {
    echo: (_, data) => (isIntact(data, data.length) ? data.length : -1),
    make: (_, length) => createData(length),
    async *follow(_, lengths) {
      for (const length of lengths) yield createData(length);
    },
  },
});

const Folder = protocol('folder', {
  send: ask<{ to: string; id: number; length: number }>(),
  put: tell<{ id: number; data: Uint8Array }>(),
  ids: ask<void, { sent: readonly number[]; received: readonly number[] }>(),
});
const folder = durable(Folder, {
  state: () => ({ sent: [] as number[], received: [] as number[] }),
  on: {
    send(ctx, { to, id, length }) {
      ctx.outbox(Folder, to).tell.put({ id, data: createData(length) });
      ctx.state.sent.push(id);
    },
    put: (ctx, { id, data }) => void ctx.state.received.push(isIntact(data, data.length) ? id : -id),
    ids: (ctx) => ctx.state,
  },
});
const folderIds = ['a', 'b', 'c'];

export const largeValueSituations = [
  'large calls rejected',
  'streams ended',
  'sends stored',
  'sends too large',
] as const;

interface Findings {
  readonly broken: (text: string) => void;
  readonly count: (name: (typeof largeValueSituations)[number]) => void;
}

/** Returns true if the error is that of a full queue. Faults cause any other `ActorError`. */
function isQueueFull(error: unknown): boolean {
  if (!isActorError(error)) throw error;
  return error.code === 'ACTOR_SEND_QUEUE_FULL';
}

function callPeers(process: SimulatedProcess, findings: Findings): void {
  const { broken, count } = findings;
  const { cluster, random, nodeIds, addressOf } = process;
  const pickPeer = () => cluster.system.ref(Source, addressOf(random.pick(nodeIds), 'source'));
  process.every(smallCallMs, () =>
    pickPeer()
      .ask.echo(createData(10))
      .catch((error: unknown) => isQueueFull(error) && broken(`A small call failed: ${String(error)}`)),
  );
  process.every(burstMs, () => {
    const [peer, length] = [pickPeer(), random.pick(largeLengths)];
    const onRejected = (error: unknown): unknown => isQueueFull(error) && count('large calls rejected');
    const check = (isRight: boolean): unknown => isRight || broken(`A value of ${length} bytes has changed.`);
    const call = random.pick([
      () => peer.ask.make(length).then((data) => check(isIntact(data, length)), onRejected),
      () => peer.ask.echo(createData(length)).then((echoed) => check(echoed === length), onRejected),
      () =>
        follow(
          peer.stream.follow([length, 1, length], { signal: process.calm }),
          [length, 1, length],
          findings,
        ),
    ]);
    return Promise.all(Array.from({ length: 1 + random.below(12) }, call));
  });
}

async function follow(
  values: AsyncIterable<Uint8Array>,
  lengths: readonly number[],
  { broken, count }: Findings,
): Promise<void> {
  let at = 0;
  try {
    for await (const data of values)
      if (!isIntact(data, lengths[at++] ?? 0))
        broken(`Value ${at} of a stream of ${lengths.join()} is wrong.`);
    if (at < lengths.length) broken(`A stream of ${lengths.join()} has ended after ${at} values.`);
    count('streams ended');
  } catch (error) {
    if (isActorError(error, 'ACTOR_SEND_QUEUE_FULL'))
      broken(`A stream didn't wait for room: ${error.message}`);
  }
}

export function largeValueRun(): Program {
  const violations: Violation[] = [];
  const broken = (text: string): void => void violations.push({ promise: 'check', text });
  const counts: Record<string, number> = {};
  const count: Findings['count'] = (name) => void (counts[name] = (counts[name] ?? 0) + 1);
  const store = replicatedState({ valueMaxBytes });
  const host = ({ cluster }: SimulatedProcess) => cluster.entities(folder, { store });
  const folders = new Map<SimulatedProcess, ReturnType<typeof host>>();
  const acknowledged: number[] = [];
  let lastId = 0;

  async function send({ random }: SimulatedProcess, hosted: ReturnType<typeof host>): Promise<void> {
    const [id, fits] = [(lastId += 1), random.chance(0.8)];
    const length = fits ? valueMaxBytes - overheadBytes - random.below(2_000) : valueMaxBytes + 1;
    try {
      await reliable(hosted.get(random.pick(folderIds))).ask.send({ to: random.pick(folderIds), id, length });
      acknowledged.push(id);
      count('sends stored');
      if (!fits) broken(`A message with ${length} bytes was accepted.`);
    } catch (error) {
      if (!isActorError(error)) throw error;
      if (!isActorError(error.cause, 'ACTOR_STORAGE_FULL')) return;
      count('sends too large');
      if (fits) broken(`A message with ${length} bytes was rejected: ${error.cause.message}`);
    }
  }

  return {
    counts,
    async workload(process) {
      const hosted = host(process);
      folders.set(process, hosted);
      process.cluster.system.spawn(source, { name: 'source' });
      await process.started;
      callPeers(process, { broken, count });
      process.every(sendMs, () => send(process, hosted));
    },
    async check({ processes }) {
      const [process] = [...processes.values()] as [SimulatedProcess];
      const hosted = folders.get(process) ?? host(process);
      // A message whose notification was lost waits for the next scan of the queues.
      for (let second = 0; ; second += 1) {
        const all = await Promise.all(folderIds.map((id) => hosted.get(id).ask.ids()));
        const list = (name: 'sent' | 'received'): number[] =>
          all.flatMap((ids) => ids[name]).sort((a, b) => a - b);
        const [sent, received] = [list('sent'), list('received')];
        const lost = acknowledged.filter((id) => !sent.includes(id));
        if (lost.length > 0) throw new Error(`The acknowledged sends ${lost.join()} are lost.`);
        if (sent.join() === received.join()) return;
        if (second === 60)
          throw new Error(`The folders sent ${sent.join()}, but received ${received.join()}.`);
        await new Promise<void>((resolve) => process.runtime.after(1_000, resolve));
      }
    },
    judged: (result) => ({
      ...result,
      ok: result.ok && violations.length === 0,
      violations: [...violations, ...result.violations],
    }),
  };
}

// The measurements of one column. Each yields its rows of the table.
import { setTimeout as pause } from 'node:timers/promises';
import type { Processes } from './deployments.ts';

interface Scale {
  readonly documentCount: number;
  readonly roundMs: number;
}

type Rows = AsyncGenerator<readonly [name: string, figure: string]>;

const rounds = 3;
const megabyte = 1e6;
/** Lets the servers finish what they write in the background. Hocuspocus saves two seconds after the last edit. */
const settleMs = 3_000;

const percentile = (values: readonly number[], fraction: number): number =>
  values.toSorted((one, other) => one - other)[Math.ceil(values.length * fraction) - 1] ?? Number.NaN;

const describeDelays = (delaysMs: readonly number[]): string =>
  [0.5, 0.99, 1].map((fraction) => percentile(delaysMs, fraction).toFixed(1)).join('; ');

async function create({ servers }: Processes, prefix: string, count = 1): Promise<string[]> {
  const ids = Array.from({ length: count }, (_, at) => `${prefix}-${at}`);
  await servers[0]?.ask({ kind: 'create', ids });
  return ids;
}

async function* measureMemory(processes: Processes, { documentCount }: Scale): Rows {
  const { servers, clients } = processes;
  async function read(): Promise<number[]> {
    const all = await Promise.all(servers.map((server) => server.ask({ kind: 'memory' })));
    return (['liveBytes', 'residentBytes'] as const).map((key) =>
      all.reduce((sum, one) => sum + (one?.[key] ?? 0), 0),
    );
  }
  const before = await read();
  await clients.ask({ kind: 'open', ids: await create(processes, 'idle', documentCount), editorCount: 1 });
  await clients.ask({ kind: 'insert', bytes: 10_000, isImage: false });
  await pause(settleMs);
  const after = await read();
  const describe = (at: number) =>
    [before, after].map((one) => ((one[at] ?? 0) / megabyte).toFixed(0)).join(' → ');
  yield* [
    [`Heap, MB: no document → ${documentCount} open`, describe(0)],
    [`Resident memory, MB: no document → ${documentCount} open`, describe(1)],
  ] as const;
}

async function* measureRates(processes: Processes, { roundMs }: Scale): Rows {
  const { clients } = processes;
  for (const [name, documentCount, editorCount] of [
    ['50 documents with 2 editors', 50, 2],
    ['one document with 10 editors', 1, 10],
  ] as const) {
    await clients.ask({
      kind: 'open',
      ids: await create(processes, `busy-${editorCount}`, documentCount),
      editorCount,
    });
    await clients.ask({ kind: 'type', durationMs: 2 * roundMs });
    const rates: number[] = [];
    while (rates.length < rounds) rates.push(...(await clients.ask({ kind: 'type', durationMs: roundMs })));
    yield [`Edits per second, ${name}`, percentile(rates, 0.5).toFixed(0)];
  }
}

async function* measureDelays(processes: Processes, { roundMs }: Scale): Rows {
  const { clients, bystanders } = processes;
  await bystanders.ask({ kind: 'open', ids: await create(processes, 'probe'), editorCount: 2 });
  /** Returns the duration of `work`, and the delays of the edits to another document meanwhile. */
  async function probe(work: () => Promise<readonly number[]>): Promise<[string, string]> {
    await pause(settleMs);
    await bystanders.ask({ kind: 'startProbe' });
    const [durationMs = 0] = await work();
    return [durationMs.toFixed(0), describeDelays(await bystanders.ask({ kind: 'endProbe' }))];
  }

  // A second editor confirms that the server has the images. Once both have left, the server may unload the document.
  const [ids, imageCount] = [await create(processes, 'large'), 5];
  await clients.ask({ kind: 'open', ids, editorCount: 2 });
  for (let count = 0; count < imageCount; count++)
    await clients.ask({ kind: 'insert', bytes: 4 * megabyte, isImage: true });
  await clients.ask({ kind: 'open', ids: [], editorCount: 0 });
  const [, idle] = await probe(() => pause(2 * roundMs, []));
  yield ['Delay of an edit, ms: median; p99; max', idle];
  const [openMs, duringOpen] = await probe(() => clients.ask({ kind: 'open', ids, editorCount: 1 }));
  const [length] = await clients.ask({ kind: 'length' });
  if (length !== imageCount) throw new Error(`The large document has ${length} of its ${imageCount} images.`);
  yield ['Opening a document of 20 MB, ms', openMs];
  yield ['Delay in another document during the opening', duringOpen];

  await clients.ask({ kind: 'open', ids: await create(processes, 'crowded'), editorCount: 50 });
  // An image of 3 MB takes 4 MB as a data URL.
  const [pasteMs, duringPaste] = await probe(() =>
    clients.ask({ kind: 'insert', bytes: 4 * megabyte, isImage: true }),
  );
  yield ['An image of 3 MB reaches 50 editors, ms', pasteMs];
  yield ['Delay in another document during the paste', duringPaste];
}

/** Memory comes first, while the servers hold nothing else. */
export const workloads = { memory: measureMemory, rates: measureRates, delays: measureDelays };

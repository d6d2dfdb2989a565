// Works through many items with bounded concurrency.

const batchSize = 50;
const concurrency = 6;

export async function inBatches<T>(
  items: readonly T[],
  work: (batch: T[]) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < items.length) await work(items.slice(next, (next += batchSize)));
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}

// Provides temporary directories for benchmarks that write to disk.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { PreparedWorkload } from './workload.ts';

/** A directory inside the checkout. The system's temp directory may be in memory, where fsync is free. */
export const cacheDir = fileURLToPath(new URL('../node_modules/.cache/', import.meta.url));

async function makeDataDir(): Promise<string> {
  await mkdir(cacheDir, { recursive: true });
  return mkdtemp(`${cacheDir}bench-`);
}

/** Runs `work` with its own directory, which is deleted afterwards. */
export async function inDataDir<T>(work: (dir: string) => Promise<T>): Promise<T> {
  const dir = await makeDataDir();
  try {
    return await work(dir);
  } finally {
    await rm(dir, { recursive: true });
  }
}

/** Sets up a benchmark with its own directory, which is deleted when the benchmark stops. */
export async function withDataDir(
  enter: (dir: string) => Promise<PreparedWorkload>,
): Promise<PreparedWorkload> {
  const dir = await makeDataDir();
  const entry = await enter(dir);
  return {
    ...entry,
    async stop() {
      await entry.stop();
      await rm(dir, { recursive: true });
    },
  };
}

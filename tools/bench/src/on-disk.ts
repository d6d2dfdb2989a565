// Entries that need files.
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import type { Entry } from './workload.ts';

/** Where the program is: a folder for temporary files may be in memory, where a sync costs nothing. */
export const cache = fileURLToPath(new URL('../node_modules/.cache/', import.meta.url));

/** Gives the entry a folder of its own for as long as it works. */
export async function onDisk(enter: (dir: string) => Promise<Entry>): Promise<Entry> {
  await mkdir(cache, { recursive: true });
  const dir = await mkdtemp(`${cache}bench-`);
  const entry = await enter(dir);
  return {
    round: entry.round,
    async stop() {
      await entry.stop();
      await rm(dir, { recursive: true });
    },
  };
}

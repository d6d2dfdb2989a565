// Writes the data of each application on each backend. `add-data.mjs` runs this file.

import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { brotliCompressSync, constants } from 'node:zlib';
import { PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import { fileNameOf, type StoredData } from './fixture.ts';
import { writeFleet } from './fleet/write.ts';
import { type Backend, backends } from './nodes.ts';
import { writeBank } from './write-bank.ts';
import { exportBank } from './write-export.ts';

const writers = { bank: writeBank, fleet: writeFleet };
const params = { [constants.BROTLI_PARAM_QUALITY]: 9, [constants.BROTLI_PARAM_LGWIN]: 24 };

async function writeToEmptyStorage<T>(
  backend: Backend,
  write: (backend: Backend, location: string) => Promise<T>,
): Promise<T> {
  const dir = mkdtempSync(join(tmpdir(), 'released-data-'));
  const server = backend === 'postgres' ? new PostgresServer() : undefined;
  try {
    await server?.start();
    return await write(backend, server?.connectionString ?? join(dir, backend));
  } finally {
    await server?.remove();
    rmSync(dir, { recursive: true });
  }
}

export async function writeFixtures(folder: string): Promise<void> {
  for (const app of ['bank', 'fleet'] as const)
    for (const backend of backends) {
      const file = join(folder, fileNameOf(backend, app));
      // An existing fixture is never replaced.
      if (existsSync(file)) continue;
      const fixture = await writeToEmptyStorage<StoredData>(backend, writers[app]);
      writeFileSync(file, brotliCompressSync(JSON.stringify(fixture), { params }));
    }
  const file = join(folder, 'export.jsonl.br');
  if (existsSync(file)) return;
  const text = await writeToEmptyStorage('lmdb', (_, dir) => exportBank(basename(folder), dir));
  writeFileSync(file, brotliCompressSync(text, { params }));
}

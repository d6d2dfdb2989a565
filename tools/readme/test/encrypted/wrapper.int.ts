// Loads the encrypting wrapper from the page on custom stores.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { StateStoreFactory } from '@actor/core';
import { read } from '../../../workspace.ts';
import { examples } from '../examples.int.ts';

const page = 'docs/reference/custom-stores.md';
const cache = join(import.meta.dirname, '.cache');
mkdirSync(cache, { recursive: true });
const folder = mkdtempSync(join(cache, 'page-'));
const file = join(folder, 'encrypted.ts');
writeFileSync(
  file,
  examples(page, read(page)).find(({ module }) => module.endsWith('/encrypted'))?.code ?? '',
);

export const { encrypted } = (await import(file).finally(() => rmSync(folder, { recursive: true }))) as {
  encrypted: (factory: StateStoreFactory, secret: Uint8Array) => StateStoreFactory;
};
export const secret = new Uint8Array(32).fill(7);

// A program that damages a file once for each seed, copies its data, and prints one line with the outcome. It runs in
// its own process, because LMDB ends the process at some damaged pages.

import { mkdirSync, readFileSync, rmSync, writeFileSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { isDeepStrictEqual } from 'node:util';

import { isActorError } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';

import { fileKinds } from './file-kinds.int.ts';

const pageBytes = 4_096;
const sectorBytes = 512;

function damage(bytes: Buffer, seed: number): string {
  const random = new RandomStream(seed);
  const page = pageBytes * random.below(bytes.length / pageBytes);
  if (seed % 3 === 0) {
    const start = page + sectorBytes * random.below(pageBytes / sectorBytes);
    bytes.fill(0, start, start + sectorBytes);
    return `zeroed the sector at ${start}`;
  }
  // The first bytes of a page have the number and the positions of its records.
  const [at, bit] = [page + random.below(seed % 3 === 1 ? 64 : pageBytes), random.below(8)];
  bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << bit), at);
  return `flipped bit ${bit} at ${at}`;
}

const [root, name, firstSeed, seedCount] = process.argv.slice(2);
const kind = fileKinds[name as keyof typeof fileKinds];

function copyFrom(bytes: Buffer): Promise<unknown> {
  const dir = `${root}/trial`;
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(dirname(`${dir}/${kind.fileName}`), { recursive: true });
  writeFileSync(`${dir}/${kind.fileName}`, bytes);
  return kind.copy(dir);
}

const preallocated = readFileSync(`${root}/intact/${kind.fileName}`);
const usedPageCount = Math.floor(preallocated.findLastIndex((byte) => byte !== 0) / pageBytes) + 1;
const expected = await copyFrom(preallocated);
for (let seed = Number(firstSeed); seed < Number(seedCount); seed += 1) {
  const bytes = Buffer.from(preallocated);
  writeSync(1, `\nseed ${seed} ${damage(bytes.subarray(0, usedPageCount * pageBytes), seed)}: `);
  const outcome = await copyFrom(bytes).then(
    (copied) => (isDeepStrictEqual(copied, expected) ? 'complete' : 'wrong data'),
    (error: unknown) => (isActorError(error) ? error.code : String(error)),
  );
  writeSync(1, outcome);
}

// Checks the pages of an LMDB file when it is opened, and finds its free pages. A file that is shorter than its header says may not be cut
// off, because LMDB never writes a page that one commit both allocates and frees, so a whole file may lack its
// last pages. A file is whole if it contains every page that its two trees, the records and the list of free
// pages, refer to. The library can't check that, because it reads through a memory map, where a missing page
// ends the process with SIGBUS.
//
// The offsets are those of the structures in LMDB's `mdb.c`, on a 64-bit little-endian machine. A short file
// with another layout counts as cut off.

import type { FileHandle } from '@actor/core/plugin';

/** The offsets in `MDB_page_header`, which is followed by the offset of each node. */
const pageLayout = { flags: 18, nodeOffsetsBytes: 20, body: 24 } as const;
/** The offsets in the first two pages, each of which holds an `MDB_meta`. */
const metaLayout = { magic: 24, freeRoot: 88, mainRoot: 136, transactionId: 152 } as const;
/** The offsets in `MDB_node`. A branch node starts with the number of its child page, in 6 bytes. */
const nodeLayout = { valueBytes: 0, flags: 4, keyBytes: 6, key: 8 } as const;
/** The offsets in `MDB_ovpage`, which follows the key of a value that has pages of its own. */
const overflowLayout = { firstPage: 0, pageCount: 16 } as const;
const magic = 0xbe_ef_c0_de;
const branchPageFlag = 1;
const overflowNodeFlag = 1;
/** The root of an empty tree. */
const noPage = 2n ** 64n - 1n;

/**
 * Returns whether the two header pages describe consecutive commits. LMDB uses the page with the higher transaction id,
 * so it would silently revert the last commit if that page is damaged. A file with another layout passes.
 */
export async function hasConsistentHeaders(file: FileHandle, pageBytes: number): Promise<boolean> {
  const [first, second] = [await readPage(file, pageBytes, 0), await readPage(file, pageBytes, 1)];
  if (first.readUInt32LE(metaLayout.magic) !== magic) return true;
  if (second.readUInt32LE(metaLayout.magic) !== magic) return false;
  // A new file and a compacted copy haven't used their first page yet.
  if (rootsOf(first).length === 0 && transactionIdOf(first) === 0n) return true;
  return Math.abs(Number(transactionIdOf(first) - transactionIdOf(second))) === 1;
}

/** Returns whether the file contains every page that is in use. It may read all pages of both trees. */
export async function hasAllUsedPages(file: FileHandle, pageBytes: number): Promise<boolean> {
  const pageCount = Math.floor((await file.size()) / pageBytes);
  const [first, second] = [await readPage(file, pageBytes, 0), await readPage(file, pageBytes, 1)];
  if (pageCount < 2 || first.readUInt32LE(metaLayout.magic) !== magic) return false;
  const pending = rootsOf(transactionIdOf(first) > transactionIdOf(second) ? first : second);
  let visitedCount = 0;
  for (let number = pending.pop(); number !== undefined; number = pending.pop()) {
    visitedCount += 1;
    // A tree refers to each page once, so more visits than pages mean that a damaged page forms a cycle.
    if (number >= pageCount || visitedCount > pageCount) return false;
    const page = await readPage(file, pageBytes, number);
    const nodes = nodesOf(page);
    if (isBranch(page)) pending.push(...nodes.map((node) => node.readUIntLE(0, 6)));
    else if (nodes.some((node) => overflowEndOf(node) > pageCount)) return false;
  }
  return true;
}

/**
 * Returns the length of each run of consecutive free pages. It must not be called during a commit.
 * @param beforeTransactionId - Pages that this transaction or a later one has freed are left out.
 */
export async function readFreeRuns(
  file: FileHandle,
  pageBytes: number,
  beforeTransactionId: number,
): Promise<number[]> {
  const [first, second] = [await readPage(file, pageBytes, 0), await readPage(file, pageBytes, 1)];
  if (first.readUInt32LE(metaLayout.magic) !== magic) return [];
  const meta = transactionIdOf(first) > transactionIdOf(second) ? first : second;
  const isFree = new Uint8Array(Math.ceil((await file.size()) / pageBytes) + 1);
  const pending = rootsOf(meta, [metaLayout.freeRoot]);
  for (let left = isFree.length; pending.length > 0 && left > 0; left -= 1) {
    const page = await readPage(file, pageBytes, pending.pop() ?? 0);
    for (const node of nodesOf(page)) {
      if (isBranch(page)) pending.push(node.readUIntLE(0, 6));
      else if (node.readBigUInt64LE(nodeLayout.key) < beforeTransactionId)
        markFreePages(isFree, await readValue(file, pageBytes, node));
    }
  }
  const runs: number[] = [];
  for (let start = isFree.indexOf(1), end = 0; start >= 0; start = isFree.indexOf(1, end)) {
    end = isFree.indexOf(0, start);
    runs.push(end - start);
  }
  return runs;
}

/** The list starts with its length. A negative entry is the length of the run that starts at the next entry. */
function markFreePages(isFree: Uint8Array, list: Buffer): void {
  const entry = (at: number): number => Number(list.readBigInt64LE(8 * at));
  for (let at = 1, count = entry(0); at <= count; at += 1) {
    const start = entry(at);
    if (start > 0) isFree.subarray(0, -1).fill(1, start, start + Math.max(1, -entry(at - 1)));
  }
}

async function readValue(file: FileHandle, pageBytes: number, node: Buffer): Promise<Buffer> {
  if (overflowEndOf(node) === 0) return valueOf(node);
  const firstPage = Number(valueOf(node).readBigUInt64LE(overflowLayout.firstPage));
  const value = Buffer.alloc(node.readUInt32LE(nodeLayout.valueBytes));
  await file.read(value, firstPage * pageBytes + pageLayout.body);
  return value;
}

async function readPage(file: FileHandle, pageBytes: number, number: number): Promise<Buffer> {
  const page = Buffer.alloc(pageBytes);
  await file.read(page, number * pageBytes);
  return page;
}

const transactionIdOf = (meta: Buffer): bigint => meta.readBigUInt64LE(metaLayout.transactionId);

const isBranch = (page: Buffer): boolean => (page.readUInt16LE(pageLayout.flags) & branchPageFlag) !== 0;

const valueOf = (node: Buffer): Buffer =>
  node.subarray(nodeLayout.key + node.readUInt16LE(nodeLayout.keyBytes));

function rootsOf(meta: Buffer, offsets = [metaLayout.mainRoot, metaLayout.freeRoot]): number[] {
  const roots = offsets.map((offset) => meta.readBigUInt64LE(offset));
  return roots.filter((root) => root !== noPage).map(Number);
}

function nodesOf(page: Buffer): Buffer[] {
  const body = page.subarray(pageLayout.body);
  const length = page.readUInt16LE(pageLayout.nodeOffsetsBytes) / 2;
  return Array.from({ length }, (_, index) => body.subarray(body.readUInt16LE(2 * index)));
}

/** Returns the number of the page after a leaf node's value, or 0 if the value is stored in the leaf. */
function overflowEndOf(node: Buffer): number {
  if ((node.readUInt16LE(nodeLayout.flags) & overflowNodeFlag) === 0) return 0;
  const value = valueOf(node);
  return Number(
    value.readBigUInt64LE(overflowLayout.firstPage) + value.readBigUInt64LE(overflowLayout.pageCount),
  );
}

// Reads the accounts from the cluster, its index or an export, for a comparison with the books.
import { createReadStream } from 'node:fs';
import { createInterface } from 'node:readline';
import { isDeepStrictEqual } from 'node:util';
import type { Balance, Books, Copy } from '../checks/books.ts';
import type { Violation } from '../checks/violation.ts';
import { pollUntil } from '../clock.ts';
import type { Balancer } from './balancer.ts';
import { inBatches } from './batches.ts';

/** How long outbox messages and reminders may take after the last call. */
const deliveryTimeoutMs = 120_000;

interface ExportRecord {
  readonly record: string;
  readonly id?: string;
  readonly state?: { readonly value: { calls: number; cents: number; notes: string } };
  readonly reminders?: { readonly value: readonly { name: string }[] };
  readonly consistent?: boolean;
  readonly warnings?: readonly unknown[];
}

async function readBalances(balancer: Balancer, ids: readonly number[]): Promise<Map<number, Balance>> {
  const balances = new Map<number, Balance>();
  await inBatches(ids, async (batch) => {
    const replies = await balancer.sendWithRetries('read', batch);
    for (const [index, id] of batch.entries()) balances.set(id, replies[index] as Balance);
  });
  return balances;
}

export async function readCluster(balancer: Balancer, books: Books): Promise<Copy> {
  const reminded = new Set(await balancer.sendWithRetries('reminded', null));
  return { reminded, balances: await readBalances(balancer, books.ids) };
}

export async function readExport(file: string): Promise<Copy> {
  const copy = { balances: new Map<number, Balance>(), reminded: new Set<number>() };
  for await (const line of createInterface({ input: createReadStream(file) })) {
    const { record, id, state, reminders, consistent, warnings = [] } = JSON.parse(line) as ExportRecord;
    if (consistent === false || warnings.length > 0) throw new Error(`the export reports a problem: ${line}`);
    if (record === 'end') return copy;
    if (record !== 'entity' || state === undefined) continue;
    const { calls, cents, notes } = state.value;
    copy.balances.set(Number(id), { calls, cents, noteBytes: notes.length });
    if (reminders?.value.some(({ name }) => name === 'dormant')) copy.reminded.add(Number(id));
  }
  throw new Error('the export has no end record');
}

export async function checkBooks(balancer: Balancer, books: Books): Promise<Violation[]> {
  // The failed calls have been counted. After a repeat with its key, each must have taken effect exactly once.
  await inBatches([...books.unacknowledged], (batch) =>
    Promise.all(
      batch.map((payment) => balancer.sendWithRetries('pay', payment).then(() => books.acknowledge(payment))),
    ),
  );
  const { reminded, balances } = await readCluster(balancer, books);
  const isWrong = ([id, balance]: [number, Balance]): boolean =>
    !isDeepStrictEqual(balance, books.balanceOf(id));
  let wrong = [...balances].filter(isWrong);
  await pollUntil(async () => {
    const ids = wrong.map(([id]) => id);
    wrong = [...(await readBalances(balancer, ids))].filter(isWrong);
    return wrong.length === 0;
  }, deliveryTimeoutMs);
  return [
    ...wrong.map(
      ([id, has]) => `account ${id} has ${JSON.stringify(has)}, not ${JSON.stringify(books.balanceOf(id))}`,
    ),
    ...books.ids.filter((id) => !reminded.has(id)).map((id) => `account ${id} lacks its reminder`),
  ].map((details) => ({ rule: 'unbalanced', details }));
}

export async function checkIndex(balancer: Balancer, books: Books): Promise<Violation[]> {
  const calls = new Map<number, unknown>();
  let after: string | undefined;
  do {
    const page = await balancer.sendWithRetries('find', { after });
    for (const item of page.items) calls.set(Number(item.id), item.calls);
    after = page.next;
  } while (after !== undefined);
  return books.ids
    .filter((id) => calls.get(id) !== books.balanceOf(id).calls)
    .map((id) => ({ rule: 'incomplete', details: `in the index, account ${id} is missing or stale` }));
}

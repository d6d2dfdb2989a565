// The floors of the features: the least work that a user could expect each of them to take.
import { randomUUID } from 'node:crypto';
import { live, reliable } from '@actor/core';
import { convertToModelMessages, streamText, type UIMessage } from 'ai';
import { inParallel } from '../workload.ts';
import { listOf, loadedId, mockModel, range } from './app.ts';
import { arrivals, recordArrival } from './arrivals.ts';
import type { Cost, Rig } from './rig.ts';

/** Prepares a workload of this size, and returns its cost for each unit. */
export type Workload = (rig: Rig, size: number) => Promise<Cost>;

/** The number of concurrent calls, unless a workload makes them one at a time. */
export const callers = 32;

/** Measures `count` calls, of which `atOnce` are in flight. */
export const measureEach = (
  rig: Rig,
  count: number,
  atOnce: number,
  call: (at: number) => Promise<unknown>,
) => rig.measure(count, () => inParallel(count, call, atOnce));

export const addWithKey = ({ boxes }: Rig, id: string): Promise<number> =>
  reliable(boxes.get(id)).ask.add(1, { key: randomUUID() });

/** Returns a conversation whose messages have 1 kB each. */
export const transcriptOf = (count: number): UIMessage[] =>
  range(count).map((at) => ({
    id: randomUUID(),
    role: at % 2 === 0 ? 'user' : 'assistant',
    parts: [{ type: 'text', text: `${at} `.padEnd(1_000, 'some words ') }],
  }));

async function measureSql(rig: Rig, size: number, query: (table: string) => string): Promise<Cost> {
  const table = `device_${size}`;
  await rig.database.rows(`
    create table if not exists ${table} as
      select 'id' || at as id, 'a' as tenant, 'v1' as firmware from generate_series(1, ${size}) as at;
    create index if not exists ${table}_tenant on ${table} (tenant, id);
    analyze ${table}`);
  return measureEach(rig, 100, 1, () => rig.database.rows(query(table)));
}

export const floors = {
  /** A keyed call to a loaded entity, among concurrent ones. */
  K: (rig) => measureEach(rig, 320, callers, (at) => addWithKey(rig, loadedId(at))),
  /** The same call, one at a time. */
  K1: (rig) => measureEach(rig, 100, 1, (at) => addWithKey(rig, loadedId(at))),
  stringify(rig, size) {
    const list = listOf(size);
    return measureEach(rig, 30, 1, async () => JSON.stringify(list));
  },
  fetch: (rig, size) =>
    measureEach(rig, size, callers, async () => (await fetch(rig.url, { method: 'POST', body: '1' })).json()),
  'SQL page': (rig, size) =>
    measureSql(rig, size, (table) => `select * from ${table} where tenant = 'a' order by id limit 20`),
  'SQL count': (rig, size) =>
    measureSql(rig, size, (table) => `select count(*) from ${table} where tenant = 'a'`),
  /** A change of a small list that `size` watchers see. */
  view: (rig, size) => measureWatchedChange(rig, size, 10),
  /** A turn of the AI SDK that stores nothing. */
  SDK(rig, size) {
    const transcript = transcriptOf(size + 1);
    return measureEach(rig, 3, 1, async () => {
      const messages = await convertToModelMessages(transcript);
      await streamText({ model: mockModel(), messages }).toUIMessageStream().pipeTo(new WritableStream());
    });
  },
} satisfies Record<string, Workload>;

/** A view is updated at most every 50 ms, so ten entities change together. */
export async function measureWatchedChange(rig: Rig, watchers: number, items: number): Promise<Cost> {
  const refs = range(10).map(() => rig.boxes.get(randomUUID()));
  await Promise.all(refs.map((ref) => ref.ask.fill(items)));
  const opened = arrivals(refs.length * watchers);
  const watch = (ref: (typeof refs)[number]) =>
    live(ref)
      .list()
      .subscribe(({ status }) => status === 'live' && recordArrival());
  const unsubscribes = refs.flatMap((ref) => range(watchers).map(() => watch(ref)));
  await opened;
  const changeAll = (at: number) =>
    Promise.all([arrivals(unsubscribes.length), ...refs.map((ref) => ref.ask.change(at))]);
  const cost = await rig.measure(5 * refs.length, () => inParallel(5, changeAll, 1));
  for (const unsubscribe of unsubscribes) unsubscribe();
  return cost;
}

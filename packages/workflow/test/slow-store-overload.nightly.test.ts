import { expect, test } from 'vitest';
import { type Load, rejected } from '../../testkit/test/overload-phases.ts';
import { answeredCount, startLedgers, timeoutMs } from './ledger-world.ts';
import { ids } from './world.ts';

test('runs whose entities must first be loaded from a slow store are answered at its capacity', async () => {
  const { run, offer } = await startLedgers();
  const call: Load['call'] = (id) => run(id, `new-${id}`);
  const [results] = await offer(call, { perSecond: 10, call });
  expect(new Set(results)).toEqual(new Set(['ok', rejected]));
  expect(answeredCount(results)).toBeGreaterThan(50);
});

test('runs that reach a slow store through the handler of another entity type are answered at its capacity', async () => {
  const { run, offer } = await startLedgers();
  const call: Load['call'] = (id, at) => run(id, `nested ${at % 300}`);
  const [results] = await offer(call, { perSecond: 20, call });
  expect(new Set(results)).toEqual(new Set(['ok', rejected]));
  expect(answeredCount(results)).toBeGreaterThan(160);
});

test("an overloaded store sheds no start of slow runs that don't wait for it", async () => {
  const { ledgers, run, offer } = await startLedgers();
  const [runs, asks] = await offer(
    (id) => run(id, 'wait 0'),
    { perSecond: 5, call: (id) => run(id, 'wait 6000') },
    { perSecond: 20, call: (_, at) => ledgers.get(`${at % 300}`).ask.add() },
  );
  expect(asks).toContain(rejected);
  expect(new Set(runs)).toEqual(new Set(['ACTOR_ASK_TIMEOUT unknown']));
});

test('asks that fit behind the calls of an import are answered, although that import never lets the queue drain', async () => {
  const { world, ledgers, jobs, offer } = await startLedgers();
  const read: Load['call'] = (id) => ledgers.get(`new-${id}`).ask.get();
  const untilMs = world.nowMs + 2 * timeoutMs + 40_000;
  const importRepeatedly = async (ledgerId: string): Promise<void> => {
    await world.sleep(2 * timeoutMs);
    for (let at = 0; world.nowMs < untilMs; at += 1) await jobs.get(`${ledgerId}-${at}`).run(ledgerId);
  };
  const imports = Promise.all(ids(24).map(importRepeatedly));
  const failures: string[] = [];
  const call: Load['call'] = (id, at) => read(id, at).catch((error: Error) => failures.push(error.message));
  await offer(read, { perSecond: 1, call });
  await world.settle(imports);
  expect(failures).toEqual([]);
});

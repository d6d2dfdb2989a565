// The entry point of a contender's process in the outbox benchmark. Each contender has its own database server. A
// caller starts its next transfer when the credit of its last one is committed.
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { Database } from '../postgres/database.ts';
import { startCostMeter } from '../workflow/costs.ts';
import { inParallel, measureCalls } from '../workload.ts';
import type { Bank, BankOptions } from './contender.ts';
import { handWrittenBank, ordinary, prepared } from './hand-written.ts';
import { Ledger } from './ledger.ts';

const banks: Readonly<Record<string, (options: BankOptions) => Promise<Bank>>> = {
  ours: async (options) => (await import('./ours.ts')).ourBank(options),
  prepared: (options) => handWrittenBank(prepared, options),
  ordinary: (options) => handWrittenBank(ordinary, options),
  graphile: async (options) => (await import('./graphile.ts')).graphileBank(options),
};
const callersOf: Readonly<Record<string, number>> = { transfersConcurrent: 32, transfersSingle: 1 };
/** V8 optimizes a function after a number of calls, so all contenders warm up with the same number of transfers. */
const warmUpTransfersPerMs = 10;

serveBenchmark(({ contender, workload, warmUpMs }) =>
  withDataDir(async (dir) => {
    const [open, callers] = [banks[contender], callersOf[workload]];
    if (open === undefined || callers === undefined)
      throw new Error(`Unknown contender "${contender}" or workload "${workload}".`);
    const database = await Database.start(dir);
    const ledger = new Ledger();
    const bank = await open({
      connectionString: database.connectionString,
      onCredited: (id) => ledger.recordCredit(id),
    });
    async function call(): Promise<void> {
      const { transfer, credited } = ledger.next();
      await bank.transfer(transfer);
      await credited;
    }
    await inParallel(callers, async () => {
      while (ledger.count < warmUpMs * warmUpTransfersPerMs) await call();
    });
    return {
      async round(roundMs) {
        const countBefore = ledger.count;
        const costsPer = await startCostMeter(database);
        const rates = await measureCalls({ callers, call, isCorrect: () => true }, roundMs);
        const costs = await costsPer(ledger.count - countBefore);
        ledger.verify(await database.rows(bank.balancesSql));
        return { ...rates, ...costs };
      },
      async stop() {
        await bank.stop();
        await database.stop();
      },
    };
  }),
);

// The entry point of a contender's process in the outbox benchmark. One node hosts 100 accounts, each with one
// caller. A round of transfers ends only when every credit is stored.
import { ask, entity, protocol, tell } from '@actor/core';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { inParallel, type Sample } from '../workload.ts';
import { startStoreNode } from './store-node.ts';

const accountCount = 100;
const timeoutMs = 20_000;
/**
 * Both contenders warm up with the same number of calls. In the same time, the slower one would make fewer, and
 * would be measured while its code is still being optimized.
 */
const warmUpCallsPerMs = 10;

const Account = protocol('account', { withdraw: ask(), transfer: ask<string>(), credit: tell<number>() });
const account = entity(Account, {
  state: () => ({ balance: 0 }),
  on: {
    async withdraw(ctx) {
      ctx.state.balance -= 1;
      await ctx.save();
    },
    async transfer(ctx, to) {
      ctx.state.balance -= 1;
      ctx.outbox(Account, to).tell.credit(1);
      await ctx.save();
    },
    credit: (ctx, sum) => void (ctx.state.balance += sum),
  },
});

serveBenchmark(({ contender, workload, warmUpMs }) =>
  withDataDir(async (dir) => {
    const { cluster, store, counter, stop } = await startStoreNode(workload, dir);
    const accounts = cluster.entities(account, {
      store,
      stateLoss: 'accepted',
    });
    const isTransferring = contender === 'transfers';
    let calls = 0;
    const call = (from: number): Promise<void> => {
      const { ask } = accounts.get(String(from));
      calls += 1;
      // Each account pays all the others in turn.
      const to = (from + 1 + (calls % (accountCount - 1))) % accountCount;
      return isTransferring
        ? ask.transfer(String(to), { timeoutMs })
        : ask.withdraw(undefined, { timeoutMs });
    };
    await inParallel(accountCount, async (from) => {
      while (calls < warmUpMs * warmUpCallsPerMs) await call(from);
    });
    if (isTransferring) await counter.untilConsumed(calls, timeoutMs);
    return {
      async round(roundMs): Promise<Sample> {
        const before = { calls, writes: counter.writes, reads: counter.reads, ms: performance.now() };
        const cpuBefore = process.cpuUsage();
        await inParallel(accountCount, async (from) => {
          do await call(from);
          while (performance.now() - before.ms < roundMs);
        });
        if (isTransferring) await counter.untilConsumed(calls, timeoutMs);
        const count = calls - before.calls;
        const perSecond = (count / (performance.now() - before.ms)) * 1_000;
        const { user, system } = process.cpuUsage(cpuBefore);
        const cpuUs = (user + system) / count;
        if (!isTransferring) return { perSecond, cpuUs };
        const [writes, reads] = [counter.writes - before.writes, counter.reads - before.reads];
        return { perSecond, cpuUs, writes: writes / count, reads: reads / count };
      },
      stop,
    };
  }),
);

// Parallel branches make chains of calls, sleeps and steps. The function ends at the first refusal, and the node crashes
// around a random write. The model: when the run is done, each call of every other branch has taken effect once.

import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';

const cases = seeds({ first: 1, count: 100, always: 10 }).flatMap((seed) =>
  ['return', 'again'].map((how) => ({ seed, how })),
);

test.each(cases)('no branch loses or repeats a call ($how, seed $seed)', async ({ seed, how }) => {
  const world = new WalletWorld();
  const random = world.simulation.random(`branches ${seed}`);
  const upTo = (max: number): number => 1 + Math.floor(random.next() * max);
  const branches = Array.from({ length: 1 + upTo(14) }, () => Array.from({ length: upTo(3) }, () => upTo(3)));
  const refused = upTo(branches.length) - 1;
  branches[refused] = [500];
  const code = jobOf(async (run, input) => {
    if (input === 'second round') return;
    const chains = branches.map(async (payments, branch) => {
      for (const cents of payments) {
        if (cents === 2) await run.sleep('pause', 300);
        if (cents === 3) await run.step('receipt', () => {});
        await run.entities(Wallet).get(String(branch)).ask.pay(cents);
      }
    });
    await Promise.all(chains).catch(() => {});
    if (input === 'again') await run.again('second round');
  });
  world.storeMs = upTo(20);
  await world.settle((await world.boot(code)).get('1').start(how));
  let changesBeforeCrash = upTo(4 * branches.length);
  world.onChange = () => void ((changesBeforeCrash -= 1) === 0 && world.kill('a'));
  await world.pass(3_000);
  world.onChange = undefined;
  world.kill('a');
  await world.settle((await world.boot(code)).get('1').result());
  for (const [branch, payments] of branches.entries())
    expect(await world.log(String(branch))).toEqual(
      branch === refused ? [] : payments.map((cents) => -cents),
    );
});

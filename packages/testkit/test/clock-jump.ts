import type { TestCluster } from '../src/index.ts';
import { skipperByTest } from '../src/time-skipper.ts';

/** Sets all wall clocks forward at once, and sleeps until the reminders in between have fired late. */
export async function jumpClocks(test: Pick<TestCluster<unknown>, 'sleep'>, ms: number): Promise<void> {
  skipperByTest.get(test)!.moveWallClocks(ms);
  await test.sleep(15_000);
}

// A workflow whose parallel branches each make a chain of calls, and a model of the calls that it drops.

import { silentLogger } from '@actor/core';
import type { RunStatus } from '../src/index.ts';
import { jobOf, Wallet, WalletWorld } from './wallet-world.ts';

/** The cents that each call of each branch pays. Each call has its own wallet, which refuses more than 100. */
type Branches = readonly (readonly number[])[];

/** Returns a workflow that ends at the first refusal. With the input `again`, it then starts a second round. */
export const branching = (branches: Branches) =>
  jobOf(async (run, input) => {
    if (input === 'second round') return;
    const chains = branches.map(async (payments, branch) => {
      for (const [at, cents] of payments.entries())
        await run.entities(Wallet).get(`${branch}-${at}`).ask.pay(cents);
    });
    await Promise.all(chains).catch(() => {});
    if (input === 'again') await run.again('second round');
  });

export class BranchWorld extends WalletWorld {
  /** The fields of the logged errors. */
  readonly errors: { readonly calls: readonly string[]; readonly count: number }[] = [];

  constructor() {
    super();
    const error = (fields: unknown): void => void this.errors.push(fields as never);
    this.logger = { ...silentLogger, error, child: () => this.logger };
  }

  async listedAsDropped(run: { status(): Promise<RunStatus> }): Promise<readonly string[]> {
    const { failedCalls = [] } = await this.settle(run.status());
    return failedCalls.filter(({ error }) => error.code === 'WORKFLOW_ENDED').map(({ name }) => name);
  }

  /**
   * Returns the first call of each branch that had no effect, judging by the wallets. If that call would be refused,
   * the wallets don't show whether it was sent, so it is left out.
   */
  async findDroppedCalls(branches: Branches): Promise<readonly string[]> {
    const names: string[] = [];
    for (const [branch, payments] of branches.entries()) {
      const logs = [];
      for (const at of payments.keys()) logs.push(await this.log(`${branch}-${at}`));
      if (logs.some(({ length }) => length > 1)) throw new Error(`Branch ${branch} has repeated a call.`);
      const at = logs.findIndex(({ length }) => length === 0);
      if (at >= 0 && payments[at]! <= 100) names.push(`wallet.pay ${branch}-${at}`);
    }
    return names;
  }
}

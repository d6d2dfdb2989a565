// An entity that changes its state whenever it starts empty, and a page that keeps watching and reading it after a node
// has deleted it.
import type { Client, ClientRef } from '@actor/client';
import { live } from '@actor/client/live';
import { ask, durable, isActorError, protocol, view, type ViewState } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { z } from 'zod';
import { faultsFromMs } from '../scenario.ts';
import { workEndMsOf } from './scenario.ts';
import type { Shared } from './shared.ts';
import { Uplink } from './uplink.ts';
import type { FeaturePages } from './watch.ts';

export const Account = protocol('account', { open: ask(), creation: view(undefined, z.string()) });
export const accountId = 'al';

export const createAccount = (shared: Shared) =>
  durable(Account, {
    state: () => ({ creation: '' }),
    onStart(ctx) {
      if (ctx.state.creation === '') ctx.state.creation = shared.newLine('add', accountId);
    },
    views: { creation: ({ state }) => state.creation },
    on: { open() {} },
  });

export class AccountPage implements FeaturePages {
  readonly #shared: Shared;
  readonly #runtime: SimulatedRuntime;
  readonly #client: Client;
  readonly #account: ClientRef<typeof Account>;
  readonly #unsubscribe: () => void;
  #state!: ViewState<string>;
  #deleteFromMs = Infinity;
  #isDeleted = false;

  constructor(shared: Shared) {
    this.#shared = shared;
    this.#runtime = shared.simulation.runtime('account-tab');
    this.#client = new Uplink(shared, this.#runtime, accountId).client;
    this.#account = this.#client.ref<typeof Account>('account');
    this.#unsubscribe = live(this.#account)
      .creation()
      .subscribe((state) => (this.#state = state));
    void this.#act();
  }

  /** Every node calls this regularly, with a function that deletes the account. */
  async deleteIfDue(deleteAccount: () => Promise<unknown>): Promise<void> {
    if (this.#isDeleted || this.#shared.simulation.nowMs < this.#deleteFromMs) return;
    if (await succeeds(deleteAccount())) this.#isDeleted = true;
  }

  findOutdated(): string[] {
    const { status, value } = this.#state;
    const stored = this.#shared.historyOf(`account/${accountId}`).newest.lines.join('');
    this.#shared.findings.count('deleted');
    if (!this.#isDeleted) return ['deleted: the account could not be opened and deleted'];
    // Without a consensus, a former owner learns of another node's deletion only when it writes.
    const isCurrent = value === '' || !this.#shared.scenario.hasRaft;
    if (stored === '' && status === 'live' && isCurrent) return [];
    return [
      `deleted: the store has [${stored}] for a deleted account, and its view is ${status} with [${value}]`,
    ];
  }

  close(): void {
    this.#unsubscribe();
    void this.#client.close();
  }

  /** Opens the account, and from then on only reads it. */
  async #act(): Promise<void> {
    const { simulation, scenario } = this.#shared;
    const options = { timeoutMs: 3_000 };
    if (this.#deleteFromMs === Infinity) {
      if (await succeeds(this.#account.ask.open(undefined, options)))
        this.#deleteFromMs = simulation.random('account').between(faultsFromMs, scenario.calmMs);
    } else if (simulation.nowMs > workEndMsOf(scenario)) return;
    else await succeeds(live(this.#account).creation().get(options));
    this.#runtime.after(1_000, () => void this.#act());
  }
}

async function succeeds(call: Promise<unknown>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    if (isActorError(error)) return false;
    throw error;
  }
}

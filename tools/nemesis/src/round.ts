// The client calls of a short period, on entities that no other round uses. A round is audited and deleted while
// later ones run, so states and memory stay bounded however long the run is.
import type { RandomStream } from '@actor/core/testkit';
import type { CounterCall } from './checks/counters.ts';
import type { SaleCalls } from './checks/sales.ts';
import type { TransferCall } from './checks/transfers.ts';
import { nowMs } from './clock.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { History } from './history.ts';
import type { CounterKey, Input, Output, RequestName, Response } from './messages.ts';

/** The requests of clients. Each is as frequent as it is listed. */
export const callMix = [
  ...(['add', 'add', 'add', 'add', 'read', 'read'] as const),
  ...(['transfer', 'transfer', 'transfer', 'startWorkflow', 'beacon', 'beacon'] as const),
  ...(['sell', 'sell'] as const),
];

/** A node with this many open requests gets no more calls, so the load adapts to a slow machine. */
const pendingMax = 20;
const beacons = ['beacon-0', 'beacon-1', 'beacon-2', 'beacon-3'];

export interface Counter extends CounterKey {
  readonly calls: CounterCall[];
  highestCount: number;
}

export class Round {
  readonly counters: readonly Counter[];
  readonly accounts: readonly string[];
  readonly transfers: TransferCall[] = [];
  readonly sales: SaleCalls[] = [];
  /** The workflow runs whose start was acknowledged. */
  readonly runs: string[] = [];
  readonly #number: number;
  readonly #cluster: Cluster;
  readonly #history: History;
  readonly #random: RandomStream;
  readonly #calls: Promise<void>[] = [];

  constructor(number: number, cluster: Cluster, history: History, random: RandomStream) {
    this.#number = number;
    this.#cluster = cluster;
    this.#history = history;
    this.#random = random;
    this.counters = (['counter', 'journal'] as const).flatMap((type) =>
      [0, 1, 2].map((index) => ({ type, key: `${type}-${number}-${index}`, calls: [], highestCount: 0 })),
    );
    this.accounts = [0, 1, 2, 3].map((index) => `account-${number}-${index}`);
  }

  /** Starts one random call. */
  startCall(): void {
    this.#calls.push(this.#call(this.#random.pick(callMix), this.#calls.length));
  }

  /** Resolves when every call has its response. */
  async settled(): Promise<void> {
    await Promise.all(this.#calls);
  }

  async #call(name: (typeof callMix)[number], id: number): Promise<void> {
    switch (name) {
      case 'add':
      case 'read':
        return this.#callCounter(name, id);
      case 'transfer':
        return this.#transfer(id);
      case 'sell':
        return this.#sell(id);
      case 'startWorkflow':
        return this.#startWorkflow(`order-${this.#number}-${id}`);
      case 'beacon':
        await this.#request('beacon', this.#random.pick(beacons));
    }
  }

  async #callCounter(name: 'add' | 'read', id: number): Promise<void> {
    const counter = this.#random.pick(this.counters);
    const { type, key, highestCount: knownCount } = counter;
    const response = await this.#request(name, { type, key, id });
    counter.calls.push({ name, id, knownCount, response });
    if (response.isOk) counter.highestCount = Math.max(counter.highestCount, response.value);
  }

  async #transfer(id: number): Promise<void> {
    const from = this.#random.pick(this.accounts);
    const to = this.#random.pick(this.accounts.filter((account) => account !== from));
    const transfer = { id, to, cents: 1 + this.#random.below(100) };
    const response = await this.#request('transfer', { ...transfer, key: from });
    this.transfers.push({ ...transfer, from, response });
  }

  /** Sends a new reliable ask, or repeats an earlier one. Half of the given keys are sent twice at once, through any node. */
  async #sell(id: number): Promise<void> {
    const random = this.#random;
    const repeatable = this.sales.filter(({ hasGeneratedKey }) => hasGeneratedKey !== true);
    const isRepeat = repeatable.length > 0 && random.chance(0.4);
    if (!isRepeat) {
      const index = random.below(3);
      // The first till never has a state.
      const action = index > 0 && random.chance(0.7) ? 'store' : random.pick(['refuse', 'read'] as const);
      const hasGeneratedKey = random.chance(0.25);
      this.sales.push({ key: `till-${this.#number}-${index}`, id, action, hasGeneratedKey, responses: [] });
    }
    const { responses, ...sale } = random.pick(isRepeat ? repeatable : this.sales.slice(-1));
    const length = sale.hasGeneratedKey === true ? 1 : random.pick([1, 2]);
    const sends = Array.from({ length }, () => this.#request('sell', sale));
    responses.push(...(await Promise.all(sends)));
  }

  async #startWorkflow(key: string): Promise<void> {
    this.#history.effects.set(key, []);
    if ((await this.#request('startWorkflow', key)).isOk) this.runs.push(key);
    else this.#history.effects.delete(key);
  }

  async #request<N extends RequestName>(name: N, input: Input<N>): Promise<Response<Output<N>>> {
    const startedMs = Math.round(nowMs());
    const response = await this.#cluster.request(name, input, pendingMax);
    this.#history.write(name, { startedMs, input, response });
    if (response.isOk) this.#history.acknowledged.add(name);
    else this.#history.failures.add(`${response.code} (${response.outcome})`);
    return response;
  }
}

// Reads what a finished round has stored, checks it against the round's calls, and deletes it.
import { checkCounter } from './checks/counters.ts';
import { checkTill, isAnswered, type SaleCalls } from './checks/sales.ts';
import { checkTransfers } from './checks/transfers.ts';
import { checkWorkflows, type WorkflowHistory } from './checks/workflows.ts';
import { pollUntil } from './clock.ts';
import type { Cluster } from './cluster/cluster.ts';
import type { History } from './history.ts';
import type { AccountState, Input, Output, RequestName } from './messages.ts';
import type { Counter, Round } from './round.ts';

/** How long an audit waits for one result. Faults continue meanwhile, so the time covers several of them. */
const resultTimeoutMs = 300_000;
const retryMs = 500;
const erasedReply = 'erased';

type Result<N extends RequestName> = { readonly value: Output<N> };

export class Audit {
  readonly #round: Round;
  readonly #cluster: Cluster;
  readonly #history: History;

  constructor(round: Round, cluster: Cluster, history: History) {
    this.#round = round;
    this.#cluster = cluster;
    this.#history = history;
  }

  async run(): Promise<void> {
    await this.#round.settled();
    const counters = this.#round.counters.map((counter) => this.#auditCounter(counter));
    const { sales } = this.#round;
    const tills = [...new Set(sales.map(({ key }) => key))].map((key) =>
      this.#auditTill(
        key,
        sales.filter((sale) => sale.key === key),
      ),
    );
    await Promise.all([...counters, ...tills, this.#auditTransfers(), this.#auditWorkflows()]);
  }

  async #auditCounter({ type, key, calls }: Counter): Promise<void> {
    const stored = await this.#require('listAdds', { type, key });
    if (stored === undefined) return;
    await this.#require('deleteCounter', { type, key });
    const afterDeletion = await this.#require('listAdds', { type, key });
    this.#history.violate(
      ...checkCounter({ key, calls, stored: stored.value, afterDeletion: afterDeletion?.value ?? [] }),
    );
  }

  async #auditTill(key: string, sales: readonly SaleCalls[]): Promise<void> {
    const answered = sales.filter((sale) => isAnswered(sale) && sale.hasGeneratedKey !== true);
    const stored = await this.#require('listSales', key);
    if (stored === undefined) return;
    for (const { responses, ...sale } of answered) {
      const repeat = await this.#require('sell', sale);
      if (repeat === undefined) return;
      responses.push({ isOk: true, value: repeat.value });
    }
    await this.#require('deleteTill', key);
    for (const { responses, ...sale } of answered) {
      const repeat = await this.#require('sell', sale, { ACTOR_REPLY_EXPIRED: erasedReply });
      if (repeat === undefined) return;
      this.#history.observed.add('asks repeated after a deletion');
      if (repeat.value === erasedReply) continue;
      // The previous release doesn't erase the replies of a deleted entity.
      if (this.#cluster.hasRelease) responses.push({ isOk: true, value: repeat.value });
      else this.#history.violate({ rule: 'not-deleted', details: `${key} still replies to sale ${sale.id}` });
    }
    const afterDeletion = (await this.#require('listSales', key))?.value ?? [];
    this.#history.violate(...checkTill({ key, sales, stored: stored.value, afterDeletion }));
  }

  async #auditTransfers(): Promise<void> {
    const { accounts, transfers } = this.#round;
    const states = new Map<string, AccountState>();
    const readAll = async (): Promise<void> => {
      for (const key of accounts) {
        const state = await this.#require('closeAccount', key);
        if (state !== undefined) states.set(key, state.value);
      }
    };
    const isDelivered = (): boolean => {
      const credited = new Set([...states.values()].flatMap(({ received }) => received));
      return [...states.values()].every(({ sent }) => sent.every((id) => credited.has(id)));
    };
    const isOver = (): boolean => this.#history.hasFailed || isDelivered();
    // The first pass closes the accounts, so that the debits are final in every later one.
    await readAll();
    await pollUntil(() => readAll().then(isOver), resultTimeoutMs, 1_000);
    if (this.#history.hasFailed) return;
    this.#history.violate(...checkTransfers(transfers, states));
    for (const key of accounts) await this.#require('deleteAccount', key);
  }

  async #auditWorkflows(): Promise<void> {
    const runs: WorkflowHistory[] = [];
    for (const key of this.#round.runs) {
      const result = await this.#retry('workflowResult', key);
      if (this.#history.hasFailed) return;
      runs.push({ key, result: result?.value, effects: this.#history.effects.get(key) ?? [] });
      if (result === undefined) break;
    }
    this.#history.violate(...checkWorkflows(runs));
    for (const { key } of runs) {
      this.#history.effects.delete(key);
      await this.#require('deleteWorkflow', key);
    }
  }

  /** Like `#retry`, but a timeout is a violation. */
  async #require<N extends RequestName>(
    name: N,
    input: Input<N>,
    valueByCode: Partial<Record<string, Output<N>>> = {},
  ): Promise<Result<N> | undefined> {
    const response = await this.#retry(name, input, valueByCode);
    if (response === undefined && !this.#history.hasFailed)
      this.#history.violate({
        rule: 'progress',
        details: `${name} of ${JSON.stringify(input)} keeps failing`,
      });
    return response;
  }

  /**
   * Repeats an idempotent request until it succeeds, or fails with a code in `valueByCode`. Returns undefined after the timeout, or if
   * the run has failed.
   */
  async #retry<N extends RequestName>(
    name: N,
    input: Input<N>,
    valueByCode: Partial<Record<string, Output<N>>> = {},
  ): Promise<Result<N> | undefined> {
    let result: Result<N> | undefined;
    const attempt = async (): Promise<boolean> => {
      if (this.#history.hasFailed) return true;
      const response = await this.#cluster.request(name, input);
      this.#history.write(name, { input, response });
      const expected = response.isOk ? undefined : valueByCode[response.code];
      if (response.isOk) result = response;
      else if (expected !== undefined) result = { value: expected };
      return result !== undefined;
    };
    await pollUntil(attempt, resultTimeoutMs, retryMs);
    return result;
  }
}

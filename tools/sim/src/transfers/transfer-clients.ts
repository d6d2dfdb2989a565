// The clients of the transfer workload. They remember every transfer, and finally check all accounts against the model.
import { isDeepStrictEqual } from 'node:util';
import { isActorError } from '@actor/core';
import type { RandomStream } from '@actor/core/testkit';
import { DurableCalls, type Route } from './durable-calls.ts';
import { checkDurable, checkRows, missingReminders, type Row, situationsIn } from './durable-model.ts';
import { checkStatement, checkTransfers, keyOf, type RequestedTransfer } from './transfer-model.ts';
import {
  accountTypes,
  type Address,
  type Effect,
  type Entry,
  failsAtSender,
  type Observation,
  situations,
  type Statement,
  type StoreContents,
  type Transfer,
  type TransferNode,
} from './transfer.ts';

export interface TransferClientsOptions {
  /** Returns the true date, in milliseconds. */
  readonly nowMs: () => number;
  readonly broken: (why: string) => void;
  /** Reads the application's SQL table. If it is given, the first store must also retain events. */
  readonly readRows?: () => Promise<readonly Row[]>;
}

const accounts: readonly Address[] = accountTypes.flatMap((type) => ['a', 'b'].map((id) => ({ type, id })));
const wallets = ['v', 'w'];
const mishaps = ['sender refuses', 'wallet refuses', 'refuses', 'refuses', 'throws', 'dead letter'] as const;
/** The chance that a credit always fails. It is low, because such a credit holds up the later ones of its sender. */
const alwaysThrowsChance = 0.01;
/** The number of failing credits per run that get a long backlog. It is low, because each costs a hundred writes. */
const backlogsMax = 3;
/** The time for the queues to drain. A message may wait for several retries, and for a scan that has backed off. */
const drainMaxMs = 55_000;

function drawMishap(random: RandomStream): Transfer['mishap'] {
  if (random.chance(alwaysThrowsChance)) return 'always throws';
  return random.chance(0.25) ? random.pick(mishaps) : undefined;
}

export class TransferClients {
  readonly #options: TransferClientsOptions;
  readonly #transfers: RequestedTransfer[] = [];
  readonly #effects: Effect[] = [];
  readonly #durableCalls: DurableCalls;
  #backlogsLeft = backlogsMax;
  /** The number of entries of each kind in the final statements, and of each other situation. */
  readonly counts: Record<string, number> = {};

  constructor(options: TransferClientsOptions) {
    this.#options = options;
    for (const situation of situations) this.counts[situation] = 0;
    this.#durableCalls = new DurableCalls({
      request: (...all) => this.#request(...all),
      count: (situation) => this.#count(situation),
      broken: options.broken,
    });
  }

  /** Records what a node has reported. */
  observe(observation: Observation): void {
    if ('situation' in observation) return this.#count(observation.situation);
    this.#effects.push(observation);
    this.#count(`${observation.effect}s`);
  }

  /**
   * Makes one random call, or a burst of transfers.
   * @throws ActorError if a call fails.
   */
  async step(node: TransferNode, random: RandomStream): Promise<void> {
    const hosted = accounts.filter(
      ({ type }) => node.hostsAllTypes || type === 'checking' || type === 'legacy',
    );
    const account = random.pick(hosted);
    if (random.chance(0.03)) return void (await this.#readStatement(node, account));
    if (random.chance(0.05))
      return void (await node.callAccounts({ f: 'delete wallet', id: random.pick(wallets) }));
    if (node.hostsAllTypes && random.chance(0.08)) return this.#actAsOperator(node);
    const from = random.pick(hosted.filter(({ type }) => type !== 'legacy'));
    const to = random.pick(accounts);
    const via = random.chance(0.3) ? random.pick(wallets) : undefined;
    return this.#durableCalls.burst(node, { from, to, via }, random);
  }

  /** Runs the final checks, after the faults and the clients have stopped. */
  async finish(nodes: readonly TransferNode[], pause: (ms: number) => Promise<void>): Promise<void> {
    const { nowMs, broken } = this.#options;
    const node = nodes.find(({ hostsAllTypes }) => hostsAllTypes);
    let problem: string | undefined = 'no node hosts all entity types';
    for (const untilMs = nowMs() + drainMaxMs; node !== undefined && nowMs() < untilMs; await pause(1_000)) {
      problem = await this.#checkIfDrained(node).catch((error: unknown) => {
        if (!isActorError(error)) throw error;
        return String(error);
      });
      if (problem === undefined) return;
    }
    broken(`long after the last fault, ${problem}`);
  }

  /** Checks the accounts if the queues are empty. Otherwise it returns what is still left. */
  async #checkIfDrained(node: TransferNode): Promise<string | undefined> {
    const inspect = async (): Promise<StoreContents> =>
      (await node.callAccounts({ f: 'inspect stores' })) as StoreContents;
    const readAll = async (): Promise<ReadonlyMap<string, Statement>> =>
      new Map(
        await Promise.all(
          accounts.map(async (one) => [keyOf(one), await this.#readStatement(node, one)] as const),
        ),
      );
    await this.#actAsOperator(node);
    // The stores are inspected one after the other, so a message can slip through. It then shows in the statements.
    for (let round = 0, entryCount = -1; ; round += 1) {
      const { receivers } = await inspect();
      if (receivers.length > 0) return `messages are still queued for ${receivers.join(', ')}`;
      const statements = await readAll();
      const entries = [...statements.values()].flatMap((statement) => statement.entries);
      if (entries.length !== entryCount) {
        if (round === 2) return 'the accounts are still changing';
        entryCount = entries.length;
        await Promise.all(wallets.map((id) => node.callAccounts({ f: 'delete wallet', id })));
        continue;
      }
      const violations = checkTransfers(this.#transfers, statements);
      for (const why of violations) this.#options.broken(why);
      const unfinished = await this.#checkTransactions(node, statements);
      if (unfinished !== undefined && violations.length === 0) return unfinished;
      const logs = [...statements].flatMap(([key, one]) => (key.startsWith('legacy/') ? [] : one.entries));
      const extra = (await inspect()).itemCount - logs.length;
      if (extra !== 0 && violations.length === 0)
        return `the stores hold ${extra} items that belong to no account`;
      if (entries.length === 0) return 'no transfer has succeeded';
      for (const { kind } of entries) this.#count(`${kind}s`);
      this.#countSituations(statements);
      this.counts['exhausted'] = entries.filter(
        ({ kind, transfer }) => kind === 'refund' && this.#transfers[transfer]?.mishap === 'always throws',
      ).length;
      return undefined;
    }
  }

  /** Checks what the transactions have shown and caused, and returns what is still left. */
  async #checkTransactions(
    node: TransferNode,
    statements: ReadonlyMap<string, Statement>,
  ): Promise<string | undefined> {
    const { broken, readRows } = this.#options;
    const { sightings } = this.#durableCalls;
    const history = { transfers: this.#transfers, sightings, effects: this.#effects, statements };
    for (const why of checkDurable(history)) broken(why);
    const missing = missingReminders(history);
    if (missing.length > 0) return `the reminders of the transfers ${missing.join(', ')} have not fired`;
    if (readRows === undefined) return undefined;
    const rows = await readRows();
    for (const why of checkRows(statements, rows)) broken(why);
    const events = (await node.callAccounts({ f: 'read events' })) as Record<string, readonly Entry[]>;
    for (const account of accounts.filter(({ type }) => type === 'payroll'))
      if (!isDeepStrictEqual(events[account.id] ?? [], statements.get(keyOf(account))?.entries))
        return `the retained events of ${keyOf(account)} differ from its log`;
    this.counts['SQL rows'] = rows.length;
    this.counts['retained events'] = Object.values(events).flat().length;
    return undefined;
  }

  #countSituations(statements: ReadonlyMap<string, Statement>): void {
    for (const situation of situationsIn(this.#transfers, statements)) this.#count(situation);
    if (this.counts['debits by synchronous handlers'] === 0)
      this.#options.broken('no synchronous handler has stored a transfer');
  }

  #count(name: string, count = 1): void {
    this.counts[name] = (this.counts[name] ?? 0) + count;
  }

  async #actAsOperator(node: TransferNode): Promise<void> {
    const retried = (await node.callAccounts({ f: 'retry dead letters' })) as number;
    this.#count('dead letters retried', retried);
    const { receivers } = (await node.callAccounts({ f: 'inspect stores' })) as StoreContents;
    const waiting = accounts.filter((account) => receivers.includes(keyOf(account)));
    await Promise.all(waiting.map((account) => node.callAccounts({ f: 'retry failing messages', account })));
  }

  async #readStatement(node: TransferNode, account: Address): Promise<Statement> {
    const statement = (await node.callAccounts({ f: 'statement', account })) as Statement;
    for (const why of checkStatement(keyOf(account), statement)) this.#options.broken(why);
    return statement;
  }

  #request(route: Route, random: RandomStream, extras: Partial<Transfer>): RequestedTransfer {
    const transfer: Transfer = {
      ...route,
      id: this.#transfers.length,
      sum: 1 + random.below(99),
      hasRows: random.chance(0.25),
      slowMs: random.chance(0.25) ? 1 + random.below(40) : 0,
      mishap: drawMishap(random),
      mishapUntilMs: Math.floor(this.#options.nowMs()) + random.below(500),
      ...extras,
    };
    const isBlocking =
      transfer.via === undefined && transfer.mishap?.endsWith('throws') === true && !failsAtSender(transfer);
    const hasBacklog = isBlocking && this.#backlogsLeft > 0;
    if (hasBacklog) this.#backlogsLeft -= 1;
    const requested = { ...transfer, hasBacklog, isCommitted: failsAtSender(transfer) ? false : undefined };
    this.#transfers.push(requested);
    return requested;
  }
}

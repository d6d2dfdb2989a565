// Clients that use the stored runs and keys, and add new ones. Each client is the only one that changes its runs or
// accounts, so it knows every reply.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import { idOf, type Original } from './copies.ts';
import { type Ask, asksPerAccount, keysPerAccount, type Runs, type Stored, type Wave } from './stored.ts';

interface Client {
  readonly name: string;
  readonly pauseMs: number;
  readonly act: (turn: number) => Promise<void>;
  turns: number;
}

/** Returns another entity in each turn, spread over all of them. The factor is a prime above every count. */
const idAt = (original: Original, turn: number): string =>
  idOf(original, (turn * 2_147_483_647) % original.count);

export class Load {
  readonly #ask: Ask;
  readonly #stored: Stored;
  readonly #nowMs: () => number;
  readonly #clients: readonly Client[];
  readonly #loops: readonly Promise<void>[];
  readonly #failures: string[] = [];
  /** The number of new keys of each account that has some. */
  readonly #newKeys = new Map<string, number>();
  /** The last count of each wave. */
  readonly #remaining = new Map<Wave, number>();
  #isRunning = true;

  /** @param nowMs - Reads the clock of the nodes. */
  constructor(ask: Ask, stored: Stored, nowMs: () => number) {
    [this.#ask, this.#stored, this.#nowMs] = [ask, stored, nowMs];
    const client = (name: string, pauseMs: number, act: Client['act']): Client => ({
      name,
      pauseMs,
      act,
      turns: 0,
    });
    this.#clients = [
      client('keys', 10, (turn) => this.#useAccount(idAt(stored.accounts, turn))),
      client('repeated starts', 10, (turn) => this.#repeatStart(turn)),
      client('new runs', 20, (turn) => this.#addRun(turn)),
      client('approvals', 50, (turn) => this.#approve(stored.waiting, turn)),
      client('pages', 1_500, (turn) => this.#approveAndList(turn)),
      client('counts', 1_000, () => this.#countAll()),
    ];
    this.#loops = this.#clients.map((one) => this.#run(one));
  }

  get summary(): string {
    return this.#clients.map(({ name, turns }) => `${name}: ${turns}`).join(', ');
  }

  /** Waits until each client has had two more turns, and checks that no call has failed so far. */
  async expectProgress(phase: string): Promise<void> {
    const goals = this.#clients.map((client) => ({ client, turns: client.turns + 2 }));
    await this.#until(phase, () => goals.every(({ client, turns }) => client.turns >= turns));
  }

  /** Waits until the next wave has expired, and all earlier ones. */
  async expectExpiry(): Promise<void> {
    const { waves } = this.#stored;
    const next =
      waves.find(({ dueMs }) => dueMs > this.#nowMs()) ?? expect.unreachable('No wave is left to expire.');
    const due = waves.filter(({ dueMs }) => dueMs <= next.dueMs);
    await this.#until('until old runs have expired', () =>
      due.every((wave) => this.#remaining.get(wave) === 0),
    );
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  /** Repeats the keys of accounts that were used in all phases. Call it after `stop`. */
  async audit(): Promise<void> {
    expect(this.#failures).toEqual([]);
    const step = Math.ceil(this.#newKeys.size / 200);
    await Promise.all(
      [...this.#newKeys.keys()].filter((_, at) => at % step === 0).map((id) => this.#repeatKeys(id)),
    );
  }

  async #until(phase: string, isMet: () => boolean): Promise<void> {
    while (this.#failures.length === 0 && !isMet()) await sleep(50);
    expect(this.#failures.join('\n'), phase).toBe('');
  }

  async #run(client: Client): Promise<void> {
    try {
      while (this.#isRunning) {
        await client.act(client.turns);
        client.turns += 1;
        await sleep(client.pauseMs);
      }
    } catch (error) {
      this.#failures.push(`${client.name}, turn ${client.turns}: ${String(error)}`);
    }
  }

  async #useAccount(id: string): Promise<void> {
    const count = this.#newKeys.get(id) ?? 0;
    expect(await this.#ask('add', { id, key: `new-${count}` }), id).toBe(keysPerAccount + count + 1);
    this.#newKeys.set(id, count + 1);
    await this.#repeatKeys(id);
  }

  async #repeatKeys(id: string): Promise<void> {
    const count = this.#newKeys.get(id) ?? 0;
    const repeatOld = async (_: unknown, at: number): Promise<unknown> =>
      at < asksPerAccount
        ? expect(await this.#ask('add', { id, key: `old-${at}` }), id).toBe(at + 1)
        : this.#ask('bump', { id, key: `old-${at}` });
    await Promise.all(Array.from({ length: keysPerAccount }, repeatOld));
    expect(await this.#ask('add', { id, key: 'new-0' }), id).toBe(keysPerAccount + 1);
    expect(await this.#ask('read', id), id).toBe(keysPerAccount + count);
  }

  async #repeatStart(turn: number): Promise<void> {
    const { done, result } = this.#stored;
    expect(await this.#ask('run', { ...done, id: idAt(done, turn) })).toBe(result);
  }

  async #addRun(turn: number): Promise<void> {
    await this.#ask('run', { id: `new-${turn}`, label: 'new' });
    expect(await this.#ask('count', { label: 'new' })).toBe(turn + 1);
  }

  /** Ends a waiting run, which rewrites it. */
  async #approve(runs: Runs, turn: number): Promise<void> {
    if (turn < runs.count) await this.#ask('approve', idAt(runs, turn));
    expect(await this.#ask('result', idAt(runs, turn))).toBe(this.#stored.result);
    expect(await this.#ask('count', { label: runs.label, state: 'done' })).toBe(
      Math.min(turn + 1, runs.count),
    );
  }

  async #approveAndList(turn: number): Promise<void> {
    const { listed } = this.#stored;
    await this.#approve(listed, turn);
    const found: string[] = [];
    let after: string | undefined;
    do {
      const query = { where: { label: listed.label }, limit: 30, after };
      const page = (await this.#ask('find', query)) as {
        items: { id: string; state: string }[];
        next?: string;
      };
      found.push(...page.items.map(({ id, state }) => `${id} ${state}`));
      after = page.next;
    } while (after !== undefined);
    const all = Array.from(
      { length: listed.count },
      (_, at) => `${idAt(listed, at)} ${at <= turn ? 'done' : 'waiting'}`,
    );
    expect(found.toSorted()).toEqual(all.toSorted());
  }

  async #countAll(): Promise<void> {
    const { done, waiting, waves } = this.#stored;
    for (const { label, count } of [done, waiting])
      expect(await this.#ask('count', { label }), label).toBe(count);
    for (const wave of waves) {
      const count = (await this.#ask('count', { label: wave.label })) as number;
      if (this.#nowMs() < wave.dueMs) expect(count, wave.label).toBe(wave.count);
      else expect(count, wave.label).toBeLessThanOrEqual(this.#remaining.get(wave) ?? wave.count);
      this.#remaining.set(wave, count);
    }
  }
}

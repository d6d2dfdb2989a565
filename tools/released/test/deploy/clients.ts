// Clients that call without a pause and never retry. Each one is the only user of its account, so it knows every reply.

import { setTimeout as sleep } from 'node:timers/promises';
import { expect, vi } from 'vitest';
import type { Counts, RequestName } from './node.ts';

export type Kind = keyof Counts | 'lock';
type Ask = (name: RequestName, input: unknown) => Promise<unknown>;

/** These calls also work in a cluster that release 7e99e9b5 has created, and that has never run `upgrade`. */
export const basicKinds: readonly Kind[] = ['deposits', 'reminders', 'lock'];
export const allKinds: readonly Kind[] = [...basicKinds, 'keyed', 'credits', 'notes', 'orders'];

interface Client {
  readonly id: string;
  readonly counts: Record<Kind, number>;
  lockToken: number;
}

export class Clients {
  kinds: readonly Kind[];
  readonly #ask: Ask;
  readonly #clients: readonly Client[] = Array.from({ length: 4 }, (_, number) => ({
    id: `account-${number}`,
    counts: { deposits: 0, keyed: 0, reminders: 0, credits: 0, notes: 0, orders: 0, lock: 0 },
    lockToken: 0,
  }));
  readonly #failures: string[] = [];
  #loops: Promise<void>[] = [];
  #isRunning = false;

  constructor(ask: Ask, kinds: readonly Kind[]) {
    this.#ask = ask;
    this.kinds = kinds;
  }

  start(): void {
    this.#isRunning = true;
    this.#loops = this.#clients.map((client, turn) => this.#run(client, turn));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    await Promise.all(this.#loops);
  }

  /** Waits until each client has made two more calls of each kind, and checks that no call has failed so far. */
  async expectProgress(phase: string): Promise<void> {
    const before = this.#clients.map(({ counts }) => ({ ...counts }));
    const hasProgress = (): boolean =>
      this.#clients.every(({ counts }, at) =>
        this.kinds.every((kind) => counts[kind] >= (before[at]?.[kind] ?? 0) + 2),
      );
    while (this.#failures.length === 0 && !hasProgress()) await sleep(50);
    expect(this.#failures.join(), phase).toBe('');
  }

  /** Checks that each call has taken effect once. Call it after `stop`. */
  async audit(): Promise<void> {
    expect(this.#failures).toEqual([]);
    for (const { id, counts } of this.#clients) {
      const { lock: _, ...stored } = counts;
      await vi.waitFor(async () => expect(await this.#ask('read', id)).toEqual(stored), {
        timeout: 120_000,
        interval: 200,
      });
      expect(await this.#ask('keyed', { id, number: 1 })).toBe(1);
    }
  }

  async #run(client: Client, firstTurn: number): Promise<void> {
    let turn = firstTurn;
    while (this.#isRunning) {
      const kind = this.kinds[(turn += 1) % this.kinds.length] ?? expect.unreachable();
      await this.#call(client, kind).catch((error: unknown) => {
        this.#failures.push(`${kind} of ${client.id}: ${String(error)}`);
        this.#isRunning = false;
      });
      await sleep(50);
    }
  }

  async #call(client: Client, kind: Kind): Promise<void> {
    const call = { id: client.id, number: client.counts[kind] + 1 };
    const reply = await this.#ask(kind, call);
    if (kind === 'deposits' || kind === 'keyed' || kind === 'orders') expect(reply).toBe(call.number);
    if (kind === 'keyed') expect(await this.#ask(kind, call)).toBe(reply);
    if (kind === 'notes')
      expect(reply).toEqual(Array.from({ length: Math.min(call.number - 1, 1_000) }, (_, at) => at + 1));
    if (kind === 'lock') {
      expect(reply).toBeGreaterThan(client.lockToken);
      client.lockToken = reply as number;
    }
    client.counts[kind] = call.number;
  }
}

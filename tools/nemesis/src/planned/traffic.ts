// The keyed calls of a planned run. Each call is sent once, and fails unless it succeeds within its timeout.
import { setTimeout as sleep } from 'node:timers/promises';
import type { RandomStream } from '@actor/core/testkit';
import type { Books, Payment } from '../checks/books.ts';
import { nowMs } from '../clock.ts';
import type { Balancer, RequestError } from './balancer.ts';
import { callTimeoutMs } from './bank.ts';
import type { Meter } from './meter.ts';

const mix: readonly Payment['kind'][] = [...Array<'deposit'>(8).fill('deposit'), 'transfer', 'cheque'];
const capacityTrial = { clients: 128, warmUpMs: 5_000, durationMs: 10_000 };

export class Traffic {
  readonly #balancer: Balancer;
  readonly #books: Books;
  readonly #meter: Meter;
  readonly #random: RandomStream;
  readonly #inFlight = new Set<Promise<unknown>>();
  #callCount = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(balancer: Balancer, books: Books, meter: Meter, random: RandomStream) {
    this.#balancer = balancer;
    this.#books = books;
    this.#meter = meter;
    this.#random = random;
  }

  /** Saturates the cluster, and returns the successful calls per second. */
  async measureCapacity(): Promise<number> {
    const { clients, warmUpMs, durationMs } = capacityTrial;
    const startMs = nowMs() + warmUpMs;
    let successes = 0;
    const client = async (): Promise<void> => {
      while (nowMs() < startMs + durationMs) {
        if (!(await this.#call())) await sleep(100);
        else if (nowMs() > startMs) successes += 1;
      }
    };
    await Promise.all(Array.from({ length: clients }, client));
    return (successes * 1_000) / (nowMs() - startMs);
  }

  /** Starts calls by the clock, whether or not earlier calls have returned. */
  start(callsPerSecond: number): void {
    let dueMs = nowMs();
    this.#timer = setInterval(() => {
      for (const untilMs = nowMs(); dueMs <= untilMs; dueMs += 1_000 / callsPerSecond) {
        const call: Promise<unknown> = this.#call().then(() => this.#inFlight.delete(call));
        this.#inFlight.add(call);
      }
    }, 10);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Resolves when the calls that are in flight now have ended. */
  async flush(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  async #call(): Promise<boolean> {
    const [books, random] = [this.#books, this.#random];
    const key = `payment-${this.#callCount++}`;
    const payment = { key, kind: random.pick(mix), id: random.pick(books.ids), to: random.pick(books.ids) };
    const startMs = nowMs();
    let failure: RequestError | undefined;
    books.send(payment);
    // The client waits longer than the node, to learn the code of the node's error.
    await this.#balancer.send('pay', payment, 2 * callTimeoutMs).then(
      () => books.acknowledge(payment),
      (error: Error) => (failure = error),
    );
    const durationMs = nowMs() - startMs;
    if (durationMs > callTimeoutMs) failure ??= new Error('late reply');
    this.#meter.addCall(durationMs, failure?.message);
    if (failure)
      this.#meter.note('failed-call', { ...payment, durationMs, node: failure.node, code: failure.message });
    return failure === undefined;
  }
}

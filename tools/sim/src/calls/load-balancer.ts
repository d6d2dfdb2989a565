// The way from the fetch client to the gateways. It picks a gateway at random, loses requests and responses, and
// delivers some requests a second time, seconds later.
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import type { Gateway } from '@actor/gateway';
import { createExchange, type HttpExchange } from './http-exchange.ts';

interface Backend {
  readonly web: Gateway;
  readonly runtime: SimulatedRuntime;
}

const crashDetectionMs = 500;
const duplicateDelayMaxMs = 5_000;

export class LoadBalancer {
  /** False once the faults have ended. */
  isLossy = true;
  readonly #backends: Backend[] = [];
  readonly #runtime: SimulatedRuntime;
  readonly #random: RandomStream;
  readonly #count: (name: string) => void;

  constructor(runtime: SimulatedRuntime, random: RandomStream, count: (name: string) => void) {
    this.#runtime = runtime;
    this.#random = random;
    this.#count = count;
  }

  add(backend: Backend): void {
    this.#backends.push(backend);
  }

  /** @param isDuplicated - True to deliver the request again, and drop that response. */
  async fetch(url: string, init: RequestInit, isDuplicated: boolean): Promise<Response> {
    if (isDuplicated) {
      this.#count('duplicated requests');
      const copy = { ...init, signal: null };
      this.#runtime.after(this.#random.between(0, duplicateDelayMaxMs), () => void this.#deliver(url, copy));
    }
    const response = this.#loses('requests') ? undefined : await this.#deliver(url, init);
    if (response === undefined || this.#loses('responses')) throw new TypeError('The connection broke.');
    return response as Response;
  }

  #loses(what: string): boolean {
    const isLost = this.isLossy && this.#random.chance(0.1);
    if (isLost) this.#count(`lost ${what}`);
    return isLost;
  }

  async #deliver(url: string, init: RequestInit): HttpExchange['ended'] {
    const running = this.#backends.filter(({ runtime }) => !runtime.isDead);
    if (running.length === 0) return undefined;
    const { web, runtime } = this.#random.pick(running);
    const { request, response, ended } = createExchange(url, init);
    const delayMs = this.#random.exponential(10);
    runtime.input(delayMs, () => void web.handle(request, response));
    init.signal?.addEventListener('abort', () => runtime.input(delayMs + 1, () => response.destroy()));
    return new Promise((resolve) => {
      const watch = (): void => {
        if (runtime.isDead) resolve(undefined);
        else timer = this.#runtime.after(crashDetectionMs, watch);
      };
      let timer = this.#runtime.after(crashDetectionMs, watch);
      // A lost response may be noticed so late that the id has its next run.
      const backMs = this.isLossy && this.#random.chance(0.2) ? this.#random.between(0, 3_000) : delayMs;
      void ended.then((result) => {
        timer.cancel();
        return this.#runtime.input(backMs, () => resolve(result));
      });
    });
  }
}

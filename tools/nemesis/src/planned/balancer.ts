// A round-robin load balancer with the health checks of examples/production/haproxy.cfg. A slow node keeps its share.
import { Agent, type IncomingMessage, request } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Routes } from './bank.ts';
import { type Machine, stepTimeoutMs } from './machine.ts';
import { nowMs } from '../clock.ts';

type Input<R extends keyof Routes> = Parameters<Routes[R]>[0];
type Output<R extends keyof Routes> = Awaited<ReturnType<Routes[R]>>;

const checkIntervalMs = 1_000;
const failedChecksMax = 2;

/** The message is the failure's code. */
export interface RequestError extends Error {
  readonly node?: string;
  readonly status?: number;
}

export class Balancer {
  // Idle connections close early, so a node that falls behind must also accept a burst of new ones.
  readonly #agent = new Agent({ keepAlive: true, timeout: 2_000 });
  readonly #ready = new Set<Machine>();
  #requestCount = 0;

  /** Checks the machine's health until the signal aborts. */
  async watch(machine: Machine, signal: AbortSignal): Promise<void> {
    for (let failedChecks = 0; !signal.aborted; await sleep(checkIntervalMs)) {
      failedChecks = (await machine.isReady()) ? 0 : failedChecks + 1;
      if (failedChecks === 0) this.#ready.add(machine);
      else if (failedChecks >= failedChecksMax) this.#ready.delete(machine);
    }
  }

  /** Sends a request once, and rejects with a {@link RequestError}. */
  async send<R extends keyof Routes>(route: R, input: Input<R>, timeout: number): Promise<Output<R>> {
    const machine = [...this.#ready][this.#requestCount++ % this.#ready.size];
    if (machine === undefined) throw new Error('no ready node');
    const target = { host: '127.0.0.1', port: machine.env.PORT, method: 'POST', path: `/${route}` };
    const body = await new Promise<string>((resolve, reject) => {
      const fail = (code: string, status?: number): void =>
        reject(Object.assign(new Error(code), { node: machine.name, status }));
      const onError = (error: NodeJS.ErrnoException): void => fail(error.code ?? error.message);
      const onResponse = (response: IncomingMessage): void => {
        const { statusCode } = response;
        let text = '';
        response.on('error', onError).on('data', (bytes) => (text += bytes));
        response.on('end', () =>
          statusCode === 200 ? resolve(text) : fail(`HTTP ${statusCode} ${text}`, statusCode),
        );
      };
      const outgoing = request({ ...target, agent: this.#agent, timeout }, onResponse).on('error', onError);
      outgoing.on('timeout', () => outgoing.destroy(new Error('no response'))).end(JSON.stringify(input));
    });
    return JSON.parse(body) as Output<R>;
  }

  /** Repeats a request after a retryable error. This is for the setup and the checks, never for the load. */
  async sendWithRetries<R extends keyof Routes>(route: R, input: Input<R>): Promise<Output<R>> {
    for (const endMs = nowMs() + stepTimeoutMs; ; await sleep(checkIntervalMs)) {
      try {
        return await this.send(route, input, stepTimeoutMs);
      } catch (error) {
        const { status = 503 } = error as RequestError;
        if (status < 503 || nowMs() > endMs) throw error;
      }
    }
  }
}

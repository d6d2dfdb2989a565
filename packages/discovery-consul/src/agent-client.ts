// The four calls of Consul's HTTP API that the discovery uses. Each call is idempotent and has a timeout. The callers do the retrying.

import { ActorError, isActorError, type Runtime } from '@actor/core';
import { onAbort } from '@actor/core/plugin';
import { networkError, statusError, type FailedCall } from './agent-errors.ts';
import type { AgentRequest, AgentResponse, Connection } from './connection.ts';
import { normalizeToken, type ConsulSettings } from './options.ts';
import { decodeInstances, type ServiceInstance, type ServiceDefinition } from './service-entry.ts';

/** How long after the TTL has expired the agent deletes a registration. This is Consul's minimum. */
const deregisterAfterMs = 60_000;

/** The abort signals of a call. The call rejects with the reason of the first signal that aborts. */
export type Signals = readonly (AbortSignal | undefined)[];

/** The parameters of a Consul blocking query, which waits up to `waitMs` for a change after `index`. */
export interface BlockingQuery {
  readonly index: number;
  readonly waitMs: number;
}

export interface ServiceListing {
  /** The Consul index (version number) of this result, or 0 if the response had no valid index. */
  readonly index: number;
  readonly instances: readonly ServiceInstance[];
}

export class AgentClient {
  readonly serviceName: string;
  readonly #connection: Connection;
  readonly #settings: ConsulSettings;
  readonly #runtime: Runtime;
  #reconnectCount = 0;

  constructor(serviceName: string, connection: Connection, settings: ConsulSettings, runtime: Runtime) {
    this.serviceName = serviceName;
    this.#connection = connection;
    this.#settings = settings;
    this.#runtime = runtime;
  }

  /** Lists all instances of the service, including unhealthy ones. */
  async list(signals: Signals, blocking?: BlockingQuery): Promise<ServiceListing> {
    const action = 'list the nodes';
    const query = blocking === undefined ? '' : `?index=${blocking.index}&wait=${blocking.waitMs}ms`;
    const path = `/v1/health/service/${encodeURIComponent(this.serviceName)}${query}`;
    // Consul adds up to a sixteenth of the wait time as jitter.
    const waitMs = Math.ceil(((blocking?.waitMs ?? 0) * 17) / 16);
    const response = await this.#call(action, { method: 'GET', path }, signals, waitMs);
    const instances = decodeInstances(response.body);
    if (instances === undefined) {
      const cause = new TypeError('the response is not a JSON list; check discovery.address');
      throw networkError(this.#describeCall(action), cause);
    }
    const index = Number(response.index);
    return { index: Number.isSafeInteger(index) && index > 0 ? index : 0, instances };
  }

  /** Creates or replaces a service instance with a TTL check. */
  async register(service: ServiceDefinition, signals: Signals): Promise<void> {
    const { ttlMs } = this.#settings;
    const body = JSON.stringify({
      ...service,
      Name: this.serviceName,
      Check: {
        CheckID: toHealthCheckId(service.ID),
        Name: 'Actor node heartbeat',
        Status: 'passing',
        TTL: `${ttlMs}ms`,
        DeregisterCriticalServiceAfter: `${deregisterAfterMs}ms`,
      },
    });
    const path = '/v1/agent/service/register';
    await this.#call('register the node', { method: 'PUT', path, body }, signals);
  }

  /** Marks the instance's check as passing and restarts its TTL. */
  async heartbeat(serviceId: string, signals: Signals): Promise<void> {
    const path = `/v1/agent/check/pass/${encodeURIComponent(toHealthCheckId(serviceId))}`;
    await this.#call('renew the health check', { method: 'PUT', path }, signals);
  }

  /** Deletes the instance. It is not an error if the agent doesn't know it. */
  async deregister(serviceId: string, signals: Signals): Promise<void> {
    const path = `/v1/agent/service/deregister/${encodeURIComponent(serviceId)}`;
    try {
      await this.#call('deregister the node', { method: 'PUT', path }, signals);
    } catch (error) {
      // Match the error message instead of the HTTP status, which is 404 or 500 depending on the version of
      // Consul.
      if (!isActorError(error) || !/unknown service/i.test(error.message)) throw error;
    }
  }

  /** Applies a new token or new certificates. Calls in flight are sent again with them. */
  reconnect(): void {
    this.#reconnectCount += 1;
    this.#connection.close();
  }

  close(): void {
    this.#connection.close();
  }

  async #call(action: string, request: AgentRequest, signals: Signals, waitMs = 0): Promise<AgentResponse> {
    for (;;) {
      for (const signal of signals) signal?.throwIfAborted();
      const reconnects = this.#reconnectCount;
      try {
        return await this.#attemptRequest(action, request, signals, waitMs + this.#settings.requestTimeoutMs);
      } catch (error) {
        for (const signal of signals) signal?.throwIfAborted();
        if (reconnects === this.#reconnectCount) throw error;
      }
    }
  }

  async #attemptRequest(
    action: string,
    request: AgentRequest,
    signals: Signals,
    timeoutMs: number,
  ): Promise<AgentResponse> {
    const call = this.#describeCall(action);
    const attempt = new AbortController();
    const timer = this.#runtime.after(timeoutMs, () => {
      attempt.abort(new ActorError('ACTOR_DISCOVERY_UNAVAILABLE', `no response within ${timeoutMs} ms`));
    });
    const unsubscribes = signals.map((signal) => signal && onAbort(signal, () => attempt.abort()));
    let response: AgentResponse;
    try {
      response = await this.#connection.send(request, attempt.signal);
    } catch (error) {
      throw networkError(call, attempt.signal.aborted ? attempt.signal.reason : error);
    } finally {
      timer.cancel();
      for (const unsubscribe of unsubscribes) unsubscribe?.();
    }
    if (response.status !== 200) throw statusError(call, response);
    return response;
  }

  #describeCall(action: string): FailedCall {
    const token = normalizeToken(this.#settings.token);
    return { url: this.#connection.url, action, serviceName: this.serviceName, token };
  }
}

const toHealthCheckId = (serviceId: string): string => `service:${serviceId}`;

// Devices that send readings to one tenant, for the tests in which many senders share a receiver.

import {
  ask,
  durable,
  memoryStateStore,
  message,
  protocol,
  type StateStore,
  tell,
  type Undelivered,
} from '@actor/core';
import type { ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

export type Reading = readonly [device: string, number: number];

export const Tenant = protocol('tenant', {
  used: tell<Reading>(),
  alert: tell(),
  touch: ask(),
});
const Device = protocol('device', {
  /** Sends this many readings, and replies with the number of all that the device has sent. */
  report: ask<number, number>(),
  /** Runs the function of `Fleet.reportAfter` in an asynchronous handler, and then sends one reading. */
  reportAfter: ask(),
  arm: ask(),
  silent: tell(),
  returned: tell<Undelivered<Reading>>(),
});

export const names = (prefix: string, length: number): string[] =>
  Array.from({ length }, (_, at) => `${prefix}${at}`);

export interface TenantScript {
  /** Runs before a reading is counted, and may throw. */
  readonly onReading?: ((device: string) => unknown) | undefined;
}

/** Throws for the devices whose ids start with "bad". */
export const brokenTenant: TenantScript = {
  onReading(id) {
    if (id.startsWith('bad')) throw new TypeError('a bug');
  },
};

export class Fleet extends World {
  /** The numbers of the readings that the tenant's handler has accepted, by device. */
  readonly readings = new Map<string, number[]>();
  /** The number of times that the tenant's handler has started, by device. */
  readonly tries = new Map<string, number>();
  readonly returned: Reading[] = [];
  alerts = 0;
  #beforeReport: () => unknown = () => {};
  /** The nodes share this store, which outlives them. */
  readonly store: StateStore & ReturnType<ReturnType<typeof memoryStateStore>> = Object.assign(
    memoryStateStore()(),
    { scope: 'cluster', stop: () => Promise.resolve() },
  );
  readonly options = { store: () => this.store, stateLoss: 'accepted', shards: 1 } as const;

  readonly device = durable(Device, {
    state: () => ({ sent: 0 }),
    on: {
      report(ctx, count) {
        const tenant = ctx.outbox(Tenant, 'acme');
        for (let left = count; left > 0; left -= 1)
          tenant.tell.used([ctx.entityId, (ctx.state.sent += 1)], { onFailure: 'returned' });
        return ctx.state.sent;
      },
      reportAfter: async (ctx) => {
        await this.#beforeReport();
        ctx.outbox(Tenant, 'acme').tell.used([ctx.entityId, (ctx.state.sent += 1)]);
      },
      arm: (ctx) => ctx.remind('silent', { afterMs: 1_000 }, message('silent')),
      silent: (ctx) => ctx.outbox(Tenant, 'acme').tell.alert(),
      returned: (_, { payload }) => void this.returned.push(payload),
    },
  });

  tenant({ onReading }: TenantScript = {}) {
    const start = (id: string): unknown => {
      this.tries.set(id, (this.tries.get(id) ?? 0) + 1);
      return onReading?.(id);
    };
    const count = ([id, number]: Reading): void =>
      void this.readings.set(id, [...(this.readings.get(id) ?? []), number]);
    const on = {
      // A synchronous handler shares its writes, which drains a backlog much faster.
      used:
        onReading === undefined
          ? (_: unknown, reading: Reading) => (start(reading[0]), count(reading))
          : async (_: unknown, reading: Reading) => (await start(reading[0]), count(reading)),
      alert: () => void (this.alerts += 1),
      touch: () => undefined,
    };
    return durable(Tenant, { state: () => ({}), on });
  }

  /** Starts or restarts the node `a` alone. It hosts the tenant only if `script` is given. */
  async alone(script?: TenantScript): Promise<ClusterManager> {
    const cluster = this.make('a', { joinAddresses: [], heartbeatIntervalMs: 60_000 });
    cluster.entities(this.device, this.options);
    if (script !== undefined) cluster.entities(this.tenant(script), this.options);
    await this.simulation.settle(cluster.start());
    return cluster;
  }

  devices(node = 'a') {
    return this.node(node).entities(Device);
  }

  /** Makes the device run `first` in its handler, and then send one reading. */
  reportAfter(id: string, first: () => unknown): Promise<void> {
    this.#beforeReport = first;
    return this.devices().get(id).ask.reportAfter();
  }

  /** Makes each device send `count` readings. Resolves with "ok" or the error's code for each. */
  async report(ids: readonly string[], count = 1, node = 'a'): Promise<string[]> {
    const results: string[] = [];
    for (let at = 0; at < ids.length; at += 200) {
      const calls = ids.slice(at, at + 200).map((id) =>
        this.devices(node)
          .get(id)
          .ask.report(count)
          .then(
            () => 'ok',
            ({ code }: { code: string }) => code,
          ),
      );
      results.push(...(await this.simulation.settle(Promise.all(calls))));
    }
    return results;
  }

  /** Queues 10,000 readings, and waits until the node has noticed. */
  async fillBacklog(prefix: string, senders = 20, node = 'a'): Promise<void> {
    await this.report(names(prefix, senders), 10_000 / senders, node);
    await this.pass(2_000);
  }

  pass(ms: number): Promise<void> {
    return this.simulation.advance(ms);
  }
}

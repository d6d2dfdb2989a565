// A simulated cluster with the guide's application, and a model of its devices.
import { live, reliable } from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import type { RunHandle, RunState } from '@actor/workflow';
import { expect } from 'vitest';
import {
  type App,
  type Edit,
  type Host,
  loadHost,
  migration,
  type Settings,
  withSlowWrites,
} from './application.int.ts';

export const idOf = (number: number, tenant = 'acme'): string =>
  `${tenant}/3f2b8c1e-7a44-4c1d-9b0e-5d6f7a8b9c0d/charger-${100_000 + number}`;

interface Member {
  readonly id: string;
  readonly tenant: string;
  readonly number: number;
}

export interface FleetOptions {
  /** The number of entities of the tenant `acme`. The tenant `other` has five. */
  readonly size: number;
  readonly nodes?: number;
  readonly writeMs?: number;
  /** Edits of both versions of the code. */
  readonly edits?: readonly Edit[];
  /** An edit of the first version only. */
  readonly bug?: Edit;
  readonly expectedErrors?: readonly RegExp[];
}

export async function withFleet(options: FleetOptions, body: (fleet: Fleet) => Promise<void>): Promise<void> {
  const { size, nodes = 1, writeMs = 10, edits = [], bug, expectedErrors } = options;
  const host = withSlowWrites(await loadHost(...edits, ...(bug ? [bug] : [])), writeMs);
  const nextHost = withSlowWrites(await loadHost(...edits, migration), writeMs);
  await testCluster({ host, nodes, expectedErrors, timeoutMs: 3_600_000 }, (cluster) =>
    body(new Fleet(cluster, nextHost, size)),
  );
}

export class Fleet {
  readonly cluster: TestCluster<App>;
  readonly #members: readonly Member[];
  readonly #model = new Map<string, Settings>();
  readonly #nextHost: Host;

  constructor(cluster: TestCluster<App>, nextHost: Host, size: number) {
    this.cluster = cluster;
    this.#nextHost = nextHost;
    this.#members = Object.entries({ acme: size, other: 5 }).flatMap(([tenant, length]) =>
      Array.from({ length }, (_, number) => ({ id: idOf(number, tenant), tenant, number })),
    );
  }

  get app(): App {
    return this.cluster.app;
  }

  async deploy(): Promise<void> {
    await this.cluster.deploy(this.#nextHost);
  }

  async each(action: (member: Member) => Promise<unknown>): Promise<void> {
    for (let from = 0; from < this.#members.length; from += 500)
      await Promise.all(this.#members.slice(from, from + 500).map(action));
  }

  /** Registers the devices. The one with `unsupportedId` refuses updates. */
  register(unsupportedId?: string): Promise<void> {
    return this.each(({ id, tenant, number }) => {
      const firmware = id === unsupportedId ? 'v0' : `v1.${number % 7}`;
      const settings = { tenant, firmware, amps: number % 10 === 3 ? 16 : 6 };
      this.#model.set(id, settings);
      return reliable(this.app.devices.get(id)).ask.register(settings);
    });
  }

  /** Checks that each device has its registered settings, with `change` applied to those of `acme`. */
  expectDevices(change = (settings: Settings): Settings | undefined => settings): Promise<void> {
    return this.each(async ({ id }) => {
      const registered = this.#model.get(id);
      const expected = registered?.tenant === 'acme' ? change(registered) : registered;
      expect(await live(this.app.devices.get(id)).settings().get(), id).toEqual(expected);
    });
  }

  async until(condition: () => Promise<boolean>, pollMs = 70): Promise<void> {
    const deadlineMs = this.cluster.now() + 1_200_000;
    while (!(await condition())) {
      if (this.cluster.now() > deadlineMs) throw new Error('The condition was not met in time.');
      await this.cluster.sleep(pollMs);
    }
  }

  untilState(run: RunHandle, state: RunState): Promise<void> {
    return this.until(async () => (await run.status()).state === state, 1_000);
  }

  /** Waits until the run has called `count` entities, and checks that it has more to do. */
  untilCalled(run: RunHandle, count: number): Promise<void> {
    return this.until(async () => {
      const { state, progress } = await run.status();
      expect(['done', 'cancelled', 'stuck']).not.toContain(state);
      return ((progress as { called: number } | undefined)?.called ?? 0) >= count;
    });
  }
}

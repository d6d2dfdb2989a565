// Restores a stored-data fixture, and runs today's nodes on the copy.

import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Interceptor, StateStoreFactory } from '@actor/core';
import { postgres } from '@actor/postgres';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, vi } from 'vitest';
import { hasPostgres, PostgresServer } from '../../../packages/postgres/test/server.int.ts';
import type { Call } from '../data/application.ts';
import { type AppNode, Deployment } from '../data/deployment.ts';
import {
  type AppName,
  type Fixture,
  readFixture,
  releasesWithData,
  restoreFiles,
  type StoredData,
} from '../data/fixture.ts';
import { type Backend, backends, writtenMs } from '../data/nodes.ts';

export const longTimeout = { timeoutMs: 150_000 };
export const eventually = (check: () => unknown): Promise<unknown> =>
  vi.waitFor(check, { timeout: 150_000, interval: 20 });

let root: string;
let server: PostgresServer | undefined;
let databases = 0;

/** Provides the folder and the PostgreSQL server that `restore` needs. Call it once in a test file. */
export function prepareCopies(): void {
  beforeAll(async () => {
    root = mkdtempSync(join(tmpdir(), 'released-data-'));
    server = hasPostgres ? new PostgresServer() : undefined;
    await server?.start();
  });
  afterAll(async () => {
    await server?.remove();
    rmSync(root, { recursive: true });
  });
}

/** Declares a suite for each fixture of each release, and runs PostgreSQL for them. Call it once in a test file. */
export function describeFixtures<O>(
  title: string,
  tests: (fixture: Fixture<O>, backend: Backend, release: string, app: AppName) => void,
  {
    apps = ['bank'],
    isWanted = () => true,
    isConcurrent = () => true,
  }: {
    apps?: readonly AppName[];
    isWanted?: (release: string, backend: Backend, app: AppName) => boolean;
    /** Return false if the tests use the global `onTestFinished`, or if one copy keeps the event loop busy. */
    isConcurrent?: (backend: Backend) => boolean;
  } = {},
): void {
  prepareCopies();
  for (const backend of backends) {
    // The copies run at the same time, because most of their time is spent waiting for leases and elections.
    const options = { concurrent: isConcurrent(backend), skip: backend === 'postgres' && !hasPostgres };
    for (const app of apps)
      for (const release of releasesWithData(backend, app).filter((one) => isWanted(one, backend, app)))
        describe(`${app} of release ${release} on ${backend}`, options, () => {
          describe(title, { concurrent: false }, () => {
            tests(readFixture(release, backend, app), backend, release, app);
          });
        });
  }
}

/** Makes a restored dump look like the database that the release used, as in an upgrade in place. */
function sameServerSql(dump: string): string {
  // The schema of release 7e99e9b5 has no such column.
  const hasEventHistory = /CREATE TABLE actor\.event_head \([^;]*\bhistory\b/.test(dump);
  return `
    update actor.cluster_head set server = actor.server_history();
    ${hasEventHistory ? 'update actor.event_head set history = actor.server_history()' : ''}`;
}

async function runSql(connectionString: string, text: string): Promise<void> {
  const client = new pg.Client({ connectionString }).on('error', () => {});
  await client.connect();
  try {
    await client.query(text);
  } finally {
    await client.end();
  }
}

/** Returns the location of a new copy of the data. */
export async function restore(fixture: StoredData, isSameServer: boolean): Promise<string> {
  if (fixture.sql === undefined || server === undefined) {
    const dir = mkdtempSync(join(root, 'data-'));
    restoreFiles(fixture, dir);
    return dir;
  }
  const name = `copy_${(databases += 1)}`;
  const location = server.connectionString.replace('/postgres?', `/${name}?`);
  await runSql(server.connectionString, `create database ${name}`);
  await runSql(location, fixture.sql);
  // The database's own clock ends the retention of a deleted entity's events, a week after the fixture was written.
  if (fixture.sql.includes('CREATE TABLE actor.entity_deletion '))
    await runSql(location, 'update actor.entity_deletion set kept_until = now() + (kept_until - deleted_at)');
  if (isSameServer) await runSql(location, sameServerSql(fixture.sql));
  return location;
}

/** Returns a store in a new schema of the test server. */
function createEmptyStore(): StateStoreFactory {
  const { connectionString } = server ?? expect.unreachable();
  return postgres({ connectionString, schema: `empty_${(databases += 1)}` }).state;
}

export type OpenCopy = ReturnType<typeof open>;

/** Runs today's nodes on a copy of the fixture for the enclosing suite. */
export function open(
  fixture: Fixture,
  backend: Backend,
  options: {
    afterMs: number;
    isSameServer: boolean;
    hasWrongStore?: true;
    interceptors?: Interceptor[];
    leaseMs?: number;
  },
) {
  let deployment: Deployment;
  let node: AppNode;
  beforeAll(async () => {
    const location = await restore(fixture, options.isSameServer);
    deployment = new Deployment({
      backend,
      location,
      version: 3,
      startMs: writtenMs + options.afterMs,
      hasShop: fixture.observed.shop !== undefined,
      hasPurchases: fixture.observed.purchases !== undefined,
      hasTravel: fixture.observed.travel !== undefined,
      hasTheater: fixture.observed.theater !== undefined,
      store: options.hasWrongStore && createEmptyStore(),
      interceptors: options.interceptors,
      leaseMs: options.leaseMs,
    });
    node = await deployment.startAll();
    // A restored PostgreSQL database starts paused.
    if (!options.isSameServer) await node.cluster.resume();
  });
  afterAll(() => deployment.stop());
  const callNames = (): string[] => deployment.calls.map(({ name }) => name);
  return {
    node: () => node,
    callNames,
    /** Waits for a call without sending a message, so only stored timers can have caused it. */
    waitForCall: async (name: string): Promise<Call | undefined> => {
      await eventually(() => expect(callNames()).toContain(name));
      return deployment.calls.find((call) => call.name === name);
    },
    read: (id: string) => node.accounts.get(id).ask.read(undefined, longTimeout),
    job: (id: string) => node.jobs.get(id),
    result: (id: string) => node.jobs.get(id).result(longTimeout),
    keyBeforeCrash: (name: string) =>
      (fixture.observed.calls.find((call) => call.name === name) ?? expect.unreachable()).key,
  };
}

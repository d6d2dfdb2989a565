// Loads the code of the guide "Many entities", and variants of it that the tests deploy.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { FindableEntities } from '@actor/cluster';
import type { AskSpec, Messages, Protocol, ViewSpec } from '@actor/core';
import { sleepOn, type TestClusterOptions } from '@actor/testkit';
import type { Workflows } from '@actor/workflow';
import { read } from '../../../workspace.ts';
import { examples } from '../examples.int.ts';

const guide = 'docs/guides/many-entities.md';

export interface Settings {
  readonly tenant: string;
  readonly firmware: string;
  readonly amps: number;
}

type Entities<M extends Messages> = FindableEntities<Protocol<M>, { tenant: string; amps: number }>;
type Runs<Input> = Workflows<{ run: AskSpec<Input, unknown> }>;

export interface App {
  readonly devices: Entities<{
    register: AskSpec<Settings, void>;
    settings: ViewSpec<void, Settings | undefined>;
  }>;
  readonly meters: Entities<{ record: AskSpec<{ tenant: string; wh: number }, void> }>;
  readonly sensors: Entities<{
    record: AskSpec<{ tenant: string; values: number[] }, void>;
    history: AskSpec<void, number[]>;
  }>;
  readonly tenants: Entities<{ open: AskSpec<void, void>; totals: ViewSpec<void, { messages: number }> }>;
  readonly passes: Runs<object>;
  readonly rollouts: Runs<{ tenant: string; firmware: string }>;
  readonly recall: (tenant: string, release: { id: string; firmware: string }) => Promise<void>;
  readonly repairs: Runs<object>;
  readonly erasures: Runs<string>;
}

export type Host = TestClusterOptions<App>['host'];
export type Edit = readonly [from: string, to: string];

/** Returns the guide's `host`, after making the edits in its code. */
export async function loadHost(...edits: readonly Edit[]): Promise<Host> {
  let page = read(guide);
  for (const [from, to] of edits) {
    if (!page.includes(from)) throw new Error(`${guide} does not contain "${from}".`);
    page = page.replaceAll(from, to);
  }
  const cache = join(import.meta.dirname, '.cache');
  mkdirSync(cache, { recursive: true });
  const folder = mkdtempSync(join(cache, 'app-'));
  try {
    for (const { module, code } of examples(guide, page))
      writeFileSync(join(folder, `${basename(module)}.ts`), code);
    return ((await import(join(folder, 'app.ts'))) as { host: Host }).host;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Delays each write. Otherwise a run takes no simulated time, and a test can't interrupt it. */
export function withSlowWrites(host: Host, writeMs: number): Host {
  return (cluster, createStore) =>
    host(cluster, (context) => {
      const store = createStore(context);
      return {
        ...store,
        save: (...args) => sleepOn(cluster, writeMs).then(() => store.save(...args)),
        append: (...args) => sleepOn(cluster, writeMs).then(() => store.append(...args)),
        delete: (...args) => sleepOn(cluster, writeMs).then(() => store.delete(...args)),
      };
    });
}

/** Adds a migration to each entity type, so that a deploy rebuilds every index. */
export const migration: Edit = ['\n  on: {', '\n  migrate: { 1: { additive: true } },\n  on: {'];

/** Makes a handler of the device with this id throw. */
export const bugIn = (handler: string, parameter: string, id: string): Edit => [
  `${handler}({ state }, ${parameter}) {`,
  `${handler}({ state, entityId }, ${parameter}) { if (entityId === '${id}') throw new Error('planted bug');`,
];

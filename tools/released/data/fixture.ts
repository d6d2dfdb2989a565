// Types and readers for the stored-data fixtures, `releases/<release>/data-*.json.br`.

import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { brotliDecompressSync } from 'node:zlib';
import type { ShownOutboxMessage } from '@actor/cluster';
import type { Reminder } from '@actor/core';
import type { RunHistory, RunStatus } from '@actor/workflow';
import type { Call } from './application.ts';
import type { Backend } from './nodes.ts';

/** The state that the release reported just before its data was copied. */
export interface Observed {
  readonly calls: readonly Call[];
  readonly epoch: number;
  /** The token of a lock that was still held. */
  readonly lockToken: number;
  readonly reminders: Readonly<Record<string, readonly Reminder[]>>;
  readonly jobs: Readonly<Record<string, { readonly status: RunStatus; readonly history: RunHistory }>>;
  /** The run ids of each `startAll`, by its key. */
  readonly batches: Readonly<Record<'finished' | 'open' | 'delayed', readonly string[]>>;
  /** Absent for release 7561df54. */
  readonly shop?: ObservedShop;
  /** Absent before release e2d6e482. */
  readonly purchases?: Observed['jobs'];
  /** Absent before release 0b41224a. */
  readonly travel?: ObservedTravel;
  /** Absent before release a5a7a689. */
  readonly theater?: ObservedTheater;
}

export interface ObservedTheater {
  /** The ids of the mails, by input. */
  readonly mails: Readonly<Record<string, string>>;
  readonly bookings: Observed['jobs'];
  /** The calls of the release's fetch client, by the receiver's id and the last segment of the path. */
  readonly clientCalls: Readonly<Record<string, ClientCall>>;
}

export interface ClientCall {
  readonly request: {
    readonly path: string;
    readonly headers: Readonly<Record<string, string>>;
    readonly body: string;
  };
  readonly response: { readonly status: number; readonly body: string };
}

export interface ObservedTravel {
  /** What waits in a long backoff. */
  readonly backoff: {
    readonly messages: readonly ShownOutboxMessage[];
    readonly reminders: readonly Reminder[];
  };
  /** Absent for release 0b41224a, in whose data a cancellation waits behind the messages for each full run. */
  readonly hasUncancelledFullRuns?: true;
  /** Absent up to release 4187d223, in whose data the keys of meters last only for their time. */
  readonly hasCountedKeys?: true;
  readonly trips: Observed['jobs'];
  /** The runs whose deadline is two days away. */
  readonly tours: Observed['jobs'];
}

export interface ObservedShop {
  readonly deadLetters: readonly ShownOutboxMessage[];
  readonly orders: Observed['jobs'];
}

export interface StoredData {
  /** The files of the data directory in base64, by relative path. */
  readonly files?: Readonly<Record<string, string>>;
  /** The output of `pg_dump`. */
  readonly sql?: string;
}

export interface Fixture<O = Observed> extends StoredData {
  readonly observed: O;
}

/**
 * Each application has its own data: `bank` from release 7561df54 on, `fleet` from df220638 on, and `archive` up to
 * 4187d223. In `archive-from-RELEASE`, that release has created the cluster, which has never been upgraded. The others
 * each have one form that only early releases wrote, which their tests describe.
 */
export type AppName =
  | 'bank'
  | 'fleet'
  | 'archive'
  | `archive-from-${string}`
  | 'unnamed-states'
  | 'tombstones'
  | 'unnamed-tombstones'
  | 'unversioned-messages';

export const fileNameOf = (backend: Backend, app: AppName): string =>
  app === 'bank' ? `data-${backend}.json.br` : `data-${app}-${backend}.json.br`;

const fileOf = (release: string, backend: Backend, app: AppName): URL =>
  new URL(`../releases/${release}/${fileNameOf(backend, app)}`, import.meta.url);

export const releasesWithData = (backend: Backend, app: AppName = 'bank'): string[] =>
  readdirSync(new URL('../releases', import.meta.url)).filter((release) =>
    existsSync(fileOf(release, backend, app)),
  );

export const readFixture = <O = Observed>(
  release: string,
  backend: Backend,
  app: AppName = 'bank',
): Fixture<O> =>
  JSON.parse(brotliDecompressSync(readFileSync(fileOf(release, backend, app))).toString()) as Fixture<O>;

export function restoreFiles({ files = {} }: StoredData, dir: string): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(dir, path)), { recursive: true });
    writeFileSync(join(dir, path), content, 'base64');
  }
}

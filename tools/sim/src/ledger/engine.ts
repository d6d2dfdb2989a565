// The packages that a node runs: today's, or those of a release from tools/released.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as cluster from '@actor/cluster';
import * as core from '@actor/core';
import * as raft from '@actor/raft';
import * as workflow from '@actor/workflow';

/** A release has the types of today's code here, although it may lack newer exports. */
export interface Engine {
  readonly isReleased: boolean;
  readonly cluster: typeof cluster;
  readonly core: typeof core;
  readonly raft: typeof raft;
  readonly workflow: typeof workflow;
}

interface ReleasedPrograms {
  readonly releasedPackages: (release: string, directory: string) => Promise<Omit<Engine, 'isReleased'>>;
}

export const currentEngine: Engine = {
  isReleased: false,
  cluster,
  core,
  raft,
  workflow,
};

/** The release 4187d223 needs this option of a workflow. In today's code, it selects nothing. */
export const strict = { strict: true } as const;

/** Returns the only release whose code is kept. */
export const latestRelease = (): string =>
  readFileSync(new URL('../../../released/releases.txt', import.meta.url), 'utf8')
    .trim()
    .split(/\s+/)
    .at(-1) ?? '';

let releasedEngine: Promise<Engine> | undefined;

export const loadReleasedEngine = (release: string): Promise<Engine> =>
  (releasedEngine ??= importEngine(release));

async function importEngine(release: string): Promise<Engine> {
  const programs = new URL('../../../released/programs.mjs', import.meta.url).href;
  const { releasedPackages } = (await import(programs)) as ReleasedPrograms;
  const directory = mkdtempSync(join(tmpdir(), 'ledger-'));
  try {
    return { ...(await releasedPackages(release, directory)), isReleased: true };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

// Loads the workflow engine of each release that has one. These engines run on the current cluster package.

import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { pid } from 'node:process';
import { threadId } from 'node:worker_threads';
import type * as currentEngine from '@actor/workflow';
import { released, runsTonight } from '../programs.mjs';

export type Engine = typeof currentEngine;

export async function importEngine(release: string): Promise<Engine> {
  const file = new URL(`../.cache/workflow-${release}.mjs`, import.meta.url);
  // Another test file may be importing the same path, so it must never be half written.
  const draft = new URL(`${file.href}.${pid}-${threadId}`);
  mkdirSync(new URL('.', file), { recursive: true });
  writeFileSync(draft, released(release, 'workflow.mjs.br'));
  renameSync(draft, file);
  return (await import(file.href)) as Engine;
}

/** The releases before 7561df54 have no workflows. */
export const releasedEngines = {
  '7561df54': await importEngine('7561df54'),
  da64e3d6: await importEngine('da64e3d6'),
  e2d6e482: await importEngine('e2d6e482'),
  '0b41224a': await importEngine('0b41224a'),
  a5a7a689: await importEngine('a5a7a689'),
  df220638: await importEngine('df220638'),
};

export const tonightsEngines = Object.entries(releasedEngines).filter(([release]) => runsTonight(release));

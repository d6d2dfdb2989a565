// What the phases of one rehearsal share: the data, the options and the results so far.

import type { Collection } from '@actor/core';
import type { TestNodeConfig } from '../application-node.ts';
import type { EntityReserve } from './entity-reserve.ts';
import type { ExportSample } from './export-sample.ts';
import type { Findings } from './findings.ts';
import type { Outcomes } from './outcomes.ts';

export interface Rehearsal extends ExportSample {
  readonly reserve: EntityReserve;
  readonly findings: Findings;
  readonly outcomes: Outcomes;
  /** True for a command, whose process does nothing else. */
  readonly ownsProcess: boolean;
  readonly allowedHosts: readonly string[];
  readonly collections?: readonly Collection<unknown>[] | undefined;
  readonly optionalFields: readonly string[];
  readonly skipMs: number;
  readonly config?: TestNodeConfig | undefined;
  readonly onProgress?: ((text: string) => void) | undefined;
}

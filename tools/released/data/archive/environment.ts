import type { Call } from '../application.ts';

export interface ArchiveEnvironment {
  /** The version of the code of the runs. The data was last written by version 2, which the tests run too. */
  readonly version: number;
  /** Performs a side effect. When the data was written, some of these hung or threw. */
  readonly perform: (call: Call) => unknown;
}

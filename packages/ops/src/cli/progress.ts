// Shows the progress of a long command on standard error. A short command prints nothing.

import { pluralize } from '../page/format.ts';
import type { FindRuns } from '../page/run-list.ts';
import type { AdminClient } from './admin-client.ts';
import type { Shell } from './shell.ts';

const progressIntervalMs = 2_000;

/** Returns a function that prints its text, at most once in each interval. */
export function createProgressReporter(shell: Shell): (text: string) => void {
  let lastMs = performance.now();
  return (text) => {
    if (performance.now() - lastMs < progressIntervalMs) return;
    lastMs = performance.now();
    shell.printError(`${text}…\n`);
  };
}

/** Wraps a function that a command calls repeatedly, and reports how many items the earlier calls have read. */
export function withReadProgress<Request, Page>(
  shell: Shell,
  noun: string,
  read: (request: Request) => Promise<Page>,
  countOf: (page: Page) => number,
): (request: Request) => Promise<Page> {
  const report = createProgressReporter(shell);
  let count = 0;
  return async (request) => {
    report(`Read ${pluralize(count, noun)}`);
    const page = await read(request);
    count += countOf(page);
    return page;
  };
}

export const findRunsWithProgress = (endpoint: AdminClient, shell: Shell): FindRuns =>
  withReadProgress(
    shell,
    'run',
    (question: Parameters<FindRuns>[0]) => endpoint.askConsole('find', question),
    ({ items }) => items.length,
  );

// Prints an error that no logger gets.

import { reduceError } from '@actor/core/plugin';

export function printError(error: unknown): void {
  console.error(reduceError(error));
}

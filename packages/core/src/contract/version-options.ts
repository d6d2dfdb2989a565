// Validates the `version` and `migrate` options of a collection or a tell. It doesn't use an `OptionTable`, which would
// add 2 KB to each page that imports a protocol.

import { shown } from '../argument-checks.ts';
import type { ActorError } from '../errors.ts';
import { optionsError } from '../options/issue.ts';

interface VersionOptions<T> {
  readonly version?: number | undefined;
  readonly migrate?: ((old: never, version: number) => T) | undefined;
}

/** @throws {@link ActorError} ACTOR_CONFIG_INVALID naming the invalid option. */
export function readVersionOptions<T>(options: VersionOptions<T>): VersionOptions<T> {
  const invalid = (path: string, message: string): ActorError => optionsError([{ path, message }]);
  if (typeof options !== 'object' || options === null)
    throw invalid('options', `must be an object, not ${shown(options)}`);
  const { version = 1, migrate, ...others } = options;
  // Ignoring a misspelled name would return values of the wrong type.
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) throw invalid(unknown, 'is not an option (valid options: version, migrate)');
  if (!Number.isInteger(version) || version < 1 || version > 1_000_000)
    throw invalid('version', `must be a whole number from 1 to 1000000, not ${shown(version)}`);
  if (version === 1 && migrate !== undefined)
    throw invalid('version', 'must be at least 2, or migrate is never called');
  if (version > 1 && typeof migrate !== 'function')
    throw invalid('migrate', 'is required to read earlier versions, and must be a function');
  return { version, migrate };
}

// Loads the packages of the current code or of a release, so that one application can run on both.
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import type * as current from './current-packages.ts';

/** A release has the types of the current code here, although it may lack newer exports. */
export type Packages = typeof current;

/** @param bundle - the bundle of the current packages. A release is unpacked beside it. */
export async function loadPackages(release: string | undefined, bundle: string): Promise<Packages> {
  if (release === undefined) return (await import(pathToFileURL(bundle).href)) as Packages;
  const programs = new URL('../../../released/programs.mjs', import.meta.url).href;
  const { releasedPackages } = (await import(programs)) as {
    readonly releasedPackages: (release: string, directory: string) => Promise<Packages>;
  };
  return releasedPackages(release, dirname(bundle));
}

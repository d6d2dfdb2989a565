// After a retry, the function reaches its lines at other positions of the history, so the position no longer tells which version passed a line
// first. The replays of the retried paths therefore note each read of `run.version`, and later paths get the same value at the same call.

import { areDifferentCalls, signatureOf } from './call-sites.ts';

interface Read {
  readonly sites: readonly NodeJS.CallSite[];
  readonly signature: string;
  readonly version: number;
}

export type VersionReader = (sites: readonly NodeJS.CallSite[], own: number) => number;

export class VersionReads {
  readonly #reads: Read[] = [];

  /**
   * Returns a function that reads the version for one path.
   * @param isFinal - whether the path's own value is fixed by its history. If not, no step has started behind the line.
   */
  reader(isFinal: () => boolean): VersionReader {
    const used = new Set<Read>();
    return (sites, own) => {
      const signature = signatureOf(sites);
      const unused = this.#reads.filter((one) => !used.has(one));
      const same = unused.find((one) => one.signature === signature);
      if (same !== undefined) {
        used.add(same);
        return same.version;
      }
      // A similar stack may be that of another call, so its read stays available.
      const version = unused.find((one) => !areDifferentCalls(one.sites, sites))?.version ?? own;
      if (isFinal()) {
        const read = { sites, signature, version };
        this.#reads.push(read);
        used.add(read);
      }
      return version;
    };
  }
}

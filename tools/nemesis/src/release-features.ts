// Says what a run can expect from the nodes of a release.

/**
 * Returns true for the oldest release that a run supports. It has no reliable asks and no replicas on disk, and its
 * entities and locks may learn late that they have lost their ownership. It also acknowledges a retried write that
 * the synchronous standby doesn't have.
 */
export const isOldestRelease = (release: string | undefined): boolean => release === 'da64e3d6';

/** Returns true if the release, or the current code for undefined, has the option `deduplicateBy`. */
export const hasExpiringKeys = (release: string | undefined): boolean =>
  !isOldestRelease(release) && release !== 'e2d6e482';

/** Returns true if a new cluster of the release, or of the current code for undefined, writes patches to its log. */
export const writesPatches = (release: string | undefined): boolean =>
  hasExpiringKeys(release) && release !== '0b41224a';

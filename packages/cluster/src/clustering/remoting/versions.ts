// The versions of this release and of the previous one, which are the only two that can share a cluster.
//
// One number gates every format. A new stored format is written only if `ShardTable.isActive(N)`, and a new form of a
// message is sent only if `Handshakes.linkVersion(nodeId) >= N`. Readers accept both forms without a check. Write N as a
// literal, so that `tools/checks/gates.test.ts` finds the gate once the previous release has that version too.

/** The version of this release. A new cluster starts at it, and `cluster.upgrade()` commits it. */
export const releaseVersion = 9;

/** The version of the previous release. A starting node raises its cluster to it. */
export const previousReleaseVersion = 8;

/** A fix that needs a new stored format, and so has no effect until the cluster has committed `version`. */
export interface GatedFix {
  readonly version: number;
  /** The problem that remains until then, as a sentence for operators. */
  readonly problem: string;
}

/**
 * Each fix behind an `isActive` gate has an entry here, which `health()` lists while the fix waits. A library warns about
 * its own `hasVersion` gates, so that only the applications that use it are warned.
 */
export const gatedFixes: readonly GatedFix[] = [];

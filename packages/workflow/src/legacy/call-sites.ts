// Compares the call stacks of two calls, to guess whether they come from the same line of code.

/** Returns true if two calls certainly come from different lines of code. Both stacks must be from the same process. */
export function areDifferentCalls(
  one: readonly NodeJS.CallSite[],
  other: readonly NodeJS.CallSite[],
): boolean {
  const others = other.filter(isOutsideNodeInternals);
  for (const [at, site] of one.filter(isOutsideNodeInternals).entries()) {
    const match = others[at];
    // Two frames can only be compared if both are async or both are synchronous. An async frame points at the
    // `await` keyword and a synchronous frame at the call, so their positions differ even for the same line
    // of code.
    if (match === undefined || match.isAsync() !== site.isAsync()) return false;
    if (formatSourcePosition(match) !== formatSourcePosition(site)) return true;
  }
  return false;
}

/** Returns a string that is equal for identical stacks. */
export const computeStackSignature = (sites: readonly NodeJS.CallSite[]): string =>
  sites.filter(isOutsideNodeInternals).map(formatSourcePosition).join('\n');

/**
 * Returns true if the call with the stack `one` comes earlier in the source code than the call with the stack
 * `other`. The positions are compared in the innermost function that is on both stacks at different
 * positions.
 */
export function isEarlierInSource(
  one: readonly NodeJS.CallSite[],
  other: readonly NodeJS.CallSite[],
): boolean {
  for (const site of one.filter(isOutsideNodeInternals)) {
    const match = other.find((candidate) => isSameFunction(site, candidate));
    if (match === undefined || match.getPosition() === site.getPosition()) continue;
    return site.getPosition() < match.getPosition();
  }
  return false;
}

export const isSameFunction = (one: NodeJS.CallSite, other: NodeJS.CallSite): boolean =>
  one.getFileName() === other.getFileName() &&
  one.getEnclosingLineNumber() === other.getEnclosingLineNumber() &&
  one.getEnclosingColumnNumber() === other.getEnclosingColumnNumber();

export const isOutsideNodeInternals = (site: NodeJS.CallSite): boolean =>
  site.getFileName()?.startsWith('node:') === false;

const formatSourcePosition = (site: NodeJS.CallSite): string =>
  `${site.getFileName()}:${site.getLineNumber()}:${site.getColumnNumber()}`;

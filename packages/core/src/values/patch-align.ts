// Finds the ranges in which two arrays differ. Items are numbers that stand for their content, and all work is linear.
//
// If few edits (changes, insertions and removals of an item) lead from one array to the other, the result has the fewest
// possible. Otherwise it is an approximation, which is good if the items are distinct or have stayed in place.

/** A range of one array, and the range of the other array that replaces it. */
export interface Hunk {
  readonly from: number;
  readonly to: number;
  readonly removed: number;
  readonly inserted: number;
  /** True if the hunk covers the rest of both arrays, whose items were not aligned. */
  readonly isRest?: boolean;
}

type Items = readonly number[];

/** The steps that the exact search may take for each item. A search for d edits takes at least d² steps. */
const searchStepsPerItemMax = 8;
/** Each splice copies its array when it is applied. After this many, one last hunk covers the rest. */
const splicesPerArrayMax = 64;

/** Returns the differing ranges in ascending order. Items stay in place unless shifting them saves edits. */
export function align(before: Items, after: Items): readonly Hunk[] {
  const inPlace = walk(before, after, () => 0);
  const shifted = walk(before, after, fewestEdits(before, after) ?? editsOfUnmatchedItems(before, after));
  return editCount(shifted) < editCount(inPlace) ? shifted : inPlace;
}

/** Chooses the edit for two items that differ: -1 removes the old one, 1 inserts the new one, and 0 changes it. */
type ChooseEdit = (from: number, to: number) => number;

function walk(before: Items, after: Items, choose: ChooseEdit): Hunk[] {
  const hunks: Hunk[] = [];
  let [from, to, splices] = [0, 0, 0];
  const skipEqual = (): void => {
    for (; from < before.length && before[from] === after[to]; from += 1) to += 1;
  };
  for (skipEqual(); from < before.length || to < after.length; skipEqual()) {
    const start = { from, to, isRest: splices === splicesPerArrayMax };
    while (before[from] !== after[to]) {
      if (from === before.length || to === after.length || start.isRest)
        [from, to] = [before.length, after.length];
      else {
        const edit = choose(from, to);
        if (edit <= 0) from += 1;
        if (edit >= 0) to += 1;
      }
    }
    const hunk = { ...start, removed: from - start.from, inserted: to - start.to };
    if (hunk.removed !== hunk.inserted) splices += 1;
    hunks.push(hunk);
  }
  return hunks;
}

function editCount(hunks: readonly Hunk[]): number {
  return hunks.reduce((sum, { removed, inserted }) => sum + Math.max(removed, inserted), 0);
}

/**
 * Computes the edit distance along diagonals, as Ukkonen's algorithm does. Returns undefined if that takes too long.
 * The search runs from the ends of the arrays, so that a walk from their starts can follow it.
 */
function fewestEdits(before: Items, after: Items): ChooseEdit | undefined {
  // `starts[d][d + k]` is the lowest `from` that is d edits away from the ends, where `to - from` is `endShift + k`.
  const starts: number[][] = [];
  const endShift = after.length - before.length;
  // Reading outside an array is slow, so the bounds are checked.
  const startOf = (edits: number, shift: number): number =>
    Math.abs(shift - endShift) > edits ? Infinity : (starts[edits]?.[edits + shift - endShift] ?? Infinity);
  let stepsLeft = searchStepsPerItemMax * (before.length + after.length);
  for (let edits = 0; startOf(edits - 1, 0) > 0; edits += 1) {
    const row: number[] = [];
    for (let shift = endShift - edits; shift <= endShift + edits; shift += 1) {
      const change = edits === 0 ? before.length : startOf(edits - 1, shift) - 1;
      const reached = Math.min(change, startOf(edits - 1, shift - 1) - 1, startOf(edits - 1, shift + 1));
      let from = Math.max(reached, 0, -shift);
      const lowest = Math.max(0, -shift);
      for (
        ;
        from > lowest && from <= before.length && before[from - 1] === after[from + shift - 1];
        from -= 1
      )
        stepsLeft -= 1;
      row.push(from);
      if ((stepsLeft -= 1) < 0) return undefined;
    }
    starts.push(row);
  }
  let editsLeft = starts.length - 1;
  return (from, to) => {
    editsLeft -= 1;
    if (startOf(editsLeft, to - from) <= from + 1) return 0;
    return startOf(editsLeft, to - from - 1) <= from + 1 ? -1 : 1;
  };
}

/** Removes or inserts an item that the rest of the other array lacks, unless that is true of both items. */
function editsOfUnmatchedItems(before: Items, after: Items): ChooseEdit {
  const [lastBefore, lastAfter] = [lastPositions(before), lastPositions(after)];
  return (from, to) =>
    Number((lastBefore.get(after[to]) ?? -1) < from) - Number((lastAfter.get(before[from]) ?? -1) < to);
}

function lastPositions(items: Items): ReadonlyMap<number | undefined, number> {
  return new Map(items.map((item, at) => [item, at]));
}

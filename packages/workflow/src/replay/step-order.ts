// Lets a library repeat the name of its steps after an `await` outside `run`, if it knows their order: see name-uses.ts.

/**
 * Returns true if every replay requests this step at the same position among the steps with its name.
 * @param readResults - Returns the results of the earlier steps with that name, except the first `from`. It returns
 * undefined if one of them was requested before its predecessor had ended. The result of a failed step is undefined.
 * @experimental
 */
export type OrderCheck = (readResults: (from: number) => readonly unknown[] | undefined) => boolean;

/**
 * The key of a step's option that has an {@link OrderCheck}.
 * @experimental
 */
export const isInOrder: unique symbol = Symbol.for('@actor/workflow isInOrder');

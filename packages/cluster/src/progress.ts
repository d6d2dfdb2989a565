// The counters with which a component shows whether its work keeps up. They cost less than a timestamp for each operation.

/** Each counter only grows, until the component that counts is replaced. */
export interface Progress {
  readonly started: number;
  /** The operations that have ended, including those that have failed. */
  readonly ended: number;
  readonly failed?: number;
}

export const noProgress: Progress = { started: 0, ended: 0 };
/** Work that is late in every round. */
export const stuckProgress: Progress = { started: 1, ended: 0 };

/** Returns true if an operation has failed since `before`, or if fewer have ended than had started by then. */
export const isLate = (now: Progress, before: Progress): boolean =>
  now.ended < before.started || (now.failed ?? 0) > (before.failed ?? 0);

// Decides which failures of healthy users a run of `pnpm sim containment` tolerates.
import type { User } from './users.ts';

export interface Failure {
  readonly user: User;
  readonly startMs: number;
  readonly endMs: number;
  readonly error: string;
}

/** A period in which the operations of one user, or of all users, may fail. */
export interface Excuse {
  readonly user: User | 'all';
  readonly startMs: number;
  readonly endMs: number;
}

/** Returns one line for each user that had failures without an excuse. */
export function findHarmedUsers(failures: readonly Failure[], excuses: readonly Excuse[]): readonly string[] {
  const isExcused = (failure: Failure): boolean =>
    excuses.some(
      ({ user, startMs, endMs }) =>
        (user === 'all' || user === failure.user) && failure.endMs >= startMs && failure.startMs <= endMs,
    );
  const unexcused = failures.filter((failure) => !isExcused(failure));
  return [...new Set(unexcused.map(({ user }) => user))].map((user) => {
    const own = unexcused.filter((failure) => failure.user === user);
    const [first, last] = [own[0], own.at(-1)];
    return `${own.length} operations of the user "${user}" failed, which started from ${first?.startMs} to ${last?.startMs} ms. The first: ${first?.error}`;
  });
}

// What is different at an admin endpoint that `actor-ops dev` has opened.

/** See {@link Admin}. */
export interface Development {
  /** Whoever sends it as a token from this machine may read and call. */
  readonly key: string;
}

/** Where its port is taken, an endpoint takes the next one, and tries so many. */
export const devPortsMax = 100;

/** A program that has not ended so long after SIGTERM is killed. */
export const devKillAfterMs = 5_000;

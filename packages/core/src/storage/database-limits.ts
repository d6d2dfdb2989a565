// The size limits that `postgres()` shares with its test double, so that a test rejects what the database would.

/**
 * The default limit of a state and of a queued message, and the limit of a result of `once`, in bytes.
 * @experimental
 */
export const databaseLimits = { valueMaxBytes: 16_777_216, onceResultMaxBytes: 1_000_000 } as const;

// The options that all entity types share, in production and in the tests.

export const entityOptions = {
  // Idempotency keys expire, after a day by default. Otherwise each entity would store its last 1,000 forever.
  deduplicateBy: 'time',
  // A handler that takes longer is rolled back, so a request that hangs can't block its entity.
  handlerTimeoutMs: 30_000,
  // A handler gets the same payload whichever node its caller is on, so a test on one node behaves like a cluster.
  serializePayloads: true,
} as const;

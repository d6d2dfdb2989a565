// A write is acknowledged only after a commit of the acknowledging call. Finding the write stored is not
// enough: a commit whose wait for a synchronous standby was interrupted is visible, although a failover would
// lose it. PostgreSQL waits for the standby only if a transaction has written something.

/**
 * The SQL clause that makes a read wait like a write. The lock is written to the server's log after every commit
 * that the read can see, so the standby has those too. It must lock at least one row, and it blocks no update.
 */
export const confirmingLockSql = 'for key share';

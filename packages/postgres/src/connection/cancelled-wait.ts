// If `pg_cancel_backend` ends a commit's wait for a synchronous standby, PostgreSQL reports success and only
// sends a warning. A failover would lose that commit, so this file turns the warning into an error.

import type { Connection } from './pool.ts';

type NoticeListener = (notice: { readonly routine?: unknown }) => void;

interface NoticeEmitter {
  on(event: 'notice', listener: NoticeListener): unknown;
  off(event: 'notice', listener: NoticeListener): unknown;
}

/** Runs a statement that may commit, and rejects if the commit's wait for the standby was cancelled. */
export async function rejectCancelledWait<T>(connection: Connection, run: () => Promise<T>): Promise<T> {
  const emitter = connection as unknown as NoticeEmitter;
  let error: Error | undefined;
  // The warning has no SQLSTATE of its own, but names the server function that has sent it.
  const onNotice: NoticeListener = ({ routine }) => {
    if (routine === 'SyncRepWaitForLSN')
      error = new Error(
        'the wait for the synchronous standby was cancelled, so a failover may lose the commit',
      );
  };
  emitter.on('notice', onNotice);
  try {
    const result = await run();
    if (error !== undefined) throw error;
    return result;
  } finally {
    emitter.off('notice', onNotice);
  }
}

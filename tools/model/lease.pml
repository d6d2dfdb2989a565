/* A Spin model of the lease on PostgreSQL, as docs/internals/ownership.md describes it. `pnpm model` checks it.

   There is one host, its successor, and leaders that replace each other at any time. A host or a leader either
   uses the table of leases or, like an earlier release, only grants. Every statement and message can be delayed
   or lost, and every process can pause. Time is counted in ticks: a lease of n ticks on the slowest clock is
   over after 1.2 leases on the fastest.

   Invariants: no host is evicted while it holds a lease, and no write of the host follows its successor's load.
   Each NO_... macro removes one rule, and must break an invariant.

   Left out: database failovers, and the rules that only make a node give up sooner or wait longer. */

#define LONG 3
#define SHORT 1
#define max(a, b) (a > b -> a : b)
#define tick(t) t = (t > 0 -> t - 1 : 0)
#ifdef NO_CLOCKS
#define wait(ticks) 0
#else
#define wait(ticks) ticks
#endif

/* The database. A row that was closed before its first renewal has no beat. */
mtype = { none, open, closed, closedWithoutBeat };
mtype row = none;
byte rowLength;
bool isEvicted, leaderUsesTable;

/* The host (lease-renewer.ts and lease-table.ts). Each duration is the time that is left. */
bool hostUsesTable;
byte held;
mtype = { idle, sent, readHead, renewed };
mtype request = idle;
byte requestLeft, requestLength;  /* the lease that the request asks for, and the length that it writes */
byte lateLength;                  /* an abandoned statement, which may still arrive */
byte grantLeft;                   /* a request that waits for the leader */
bool isGranted;
bool sawTableLeader, sawChange;
bool hadOtherLeader;              /* a leader without the table has led since the last renewal; the code may assume so needlessly */
bool isNewRow;                    /* the row was created since the last renewal */
bool knowsEviction;

/* The leader (coordinator.ts and lease-watch.ts). A new leader inherits the watch, because every node keeps one. */
byte silenceLeft = LONG, watchLeft;
bool isWatching;                  /* the row still has the beat that was last read */
bool isClosing, isEvicting;
bool closesBeat, closesMissing;   /* a statement that would close the row, even after its sender has given up */

/* The store. */
bool isFenced, isLoaded, hasLateWrite;

inline renewRow(length) {
  isNewRow = isNewRow || row == none;
  row = open; rowLength = length; lateLength = 0; isWatching = false; watchLeft = 0;
#ifndef NO_BEAT_CHECK
  closesBeat = false
#endif
}

inline endRequest() {
  request = idle; requestLeft = 0; requestLength = 0;
  sawTableLeader = false; sawChange = false
}

inline abandonRequest() {
  /* The next request sees the change again. */
  hadOtherLeader = hadOtherLeader || sawChange; endRequest()
}

inline send(length) {
  request = sent; requestLeft = length;
#ifdef NO_COVER
  requestLength = length
#else
  requestLength = max(length, max(held, grantLeft))
#endif
}

inline elect(usesTable) {
  hadOtherLeader = hadOtherLeader || !leaderUsesTable;
  leaderUsesTable = usesTable; isClosing = false; isEvicting = false;
#ifndef NO_WAIT_AFTER_ELECTION
  silenceLeft = wait(LONG)
#endif
}

active proctype cluster() {
  if :: hostUsesTable = true :: skip fi;
end:
  do
  :: d_step { tick(held); tick(requestLeft); tick(grantLeft); tick(silenceLeft); tick(watchLeft) }

  /* The host renews its row. The statement reads the head of the log, and then writes the row. */
  :: d_step { hostUsesTable && request == idle -> send(LONG) }
  :: d_step { hostUsesTable && request == idle -> send(SHORT) }
  :: d_step { request == sent ->
       request = readHead; sawTableLeader = leaderUsesTable;
#ifndef NO_TERM_CHECK
       sawChange = hadOtherLeader;
#endif
       hadOtherLeader = false }
  :: d_step { request == readHead && (row == none || row == open) ->
       request = renewed; renewRow(requestLength);
#ifndef NO_ROW_CHECK
       sawChange = sawChange || isNewRow;
#endif
       isNewRow = false }
  :: d_step { request == renewed ->
       knowsEviction = knowsEviction || (sawTableLeader && sawChange && isEvicted);
#ifdef NO_SEND_TIME
       requestLeft = LONG;
#endif
#ifdef NO_GRANT
       sawTableLeader = true;
#endif
       if
       :: knowsEviction -> held = 0; grantLeft = 0; isGranted = false
       :: !knowsEviction && sawTableLeader -> held = requestLeft; grantLeft = 0; isGranted = false
       :: else -> grantLeft = requestLeft; isGranted = false
       fi;
       endRequest() }
  :: d_step { request == sent || request == readHead -> lateLength = requestLength; abandonRequest() }
  :: d_step { request != idle -> abandonRequest() }
  :: d_step { lateLength > 0 && (row == none || row == open) -> renewRow(lateLength) }

  /* The host asks for a grant. The leader reads the log before it replies, so it leads at that moment. */
  :: d_step { !hostUsesTable -> grantLeft = LONG; isGranted = false }
  :: d_step { grantLeft > 0 && !isClosing && !isEvicting && !isEvicted -> silenceLeft = wait(LONG); isGranted = true }
  :: d_step { isGranted -> held = grantLeft; grantLeft = 0; isGranted = false }

  /* A leader that uses the table closes the row, and then evicts the host. It may not have read the row yet. */
  :: d_step { !isWatching && (row == open || row == closed) -> isWatching = true; watchLeft = wait(rowLength) }
  :: d_step { leaderUsesTable && !isClosing && isWatching && watchLeft == 0 -> isClosing = true; closesBeat = true }
  :: d_step { leaderUsesTable && !isClosing && silenceLeft == 0 -> isClosing = true; closesMissing = true }
#ifdef NO_SILENCE_CHECK
  :: d_step { leaderUsesTable && row == closedWithoutBeat -> isEvicting = true }
#endif
#ifdef NO_CLOSE
  :: d_step { isClosing -> isEvicting = true }
#endif
  :: d_step { closesBeat && (row == open || row == closed) -> row = closed; closesBeat = false; isEvicting = isEvicting || isClosing }
  :: d_step { closesMissing && (row == none || row == closedWithoutBeat) ->
       row = closedWithoutBeat; closesMissing = false; isEvicting = isEvicting || isClosing }
  :: d_step { isClosing -> isClosing = false }
  :: d_step { !leaderUsesTable && silenceLeft == 0 -> isEvicting = true }

  /* An eviction counts only in the term in which it was proposed. The row of a former host is deleted. */
  :: d_step { isEvicting -> isEvicted = true }
  :: d_step { elect(true) }
  :: d_step { elect(false) }
  :: d_step { isEvicted -> row = none; rowLength = 0; isWatching = false; watchLeft = 0 }

  /* The successor loads with a higher epoch. A write of the host can arrive at any time, with or without a lease. */
  :: d_step { isEvicted ->
#ifndef NO_FENCE
       isFenced = true;
#endif
       isLoaded = true }
  :: d_step { isLoaded && !isFenced -> hasLateWrite = true }

  :: assert(!hasLateWrite)
#ifndef STORE_ONLY
  :: assert(!(isEvicted && held > 0))
#endif
#ifdef NEVER_HELD
  :: assert(!(hostUsesTable && held > 0))
#endif
  od
}

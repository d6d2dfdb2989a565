// Passes on the editors' cursors, which stay in memory. A client chooses its cursor's id, so other users see the cursor
// under an id from a range that belongs to its user. A user therefore can't move, hide or block the cursor of another.

import { profileOf } from '../contract.ts';
import type { Socket } from '../sockets/index.ts';
import { type Cursor, cursorsFrame } from './frames.ts';
import type { Context } from './protocol.ts';

/** Yjs chooses ids below this number. */
const rangeSize = 2 ** 32;

/** The members are stored in order, so a user's range is the same after a move. */
function asSeenByOthers(ctx: Context, user: string | undefined, cursor: Cursor): Cursor {
  const position = [...ctx.state.members.keys()].indexOf(user ?? '');
  return { ...cursor, client: (position + 1) * rangeSize + cursor.client };
}

function broadcast(ctx: Context, user: string | undefined, cursor: Cursor): void {
  const { sockets } = ctx.local;
  sockets.broadcast(
    ctx,
    cursorsFrame([asSeenByOthers(ctx, user, cursor)]),
    ({ subject }) => subject !== user,
  );
  // The sender gets it too, because the provider reconnects if it receives nothing for 30 seconds.
  sockets.broadcast(ctx, cursorsFrame([cursor]), ({ subject }) => subject === user);
}

export function sendCursors(ctx: Context, socket: Socket<Cursor>): void {
  const { sockets } = ctx.local;
  const cursors = sockets.all().flatMap(({ subject, data }) => {
    if (data === undefined) return [];
    return subject === socket.subject ? data : asSeenByOthers(ctx, subject, data);
  });
  sockets.send(ctx, socket, cursorsFrame(cursors));
}

/** A socket has one cursor: the first that it sends. The provider also echoes those of others. */
export function moveCursor(ctx: Context, socket: Socket<Cursor>, cursors: readonly Cursor[]): void {
  const { data: last, subject = '' } = socket;
  const cursor = cursors.find(({ client, clock }) =>
    last ? client === last.client && clock > last.clock : client < rangeSize,
  );
  if (cursor === undefined) return;
  // The name comes from the token, so that a user can't pose as another.
  socket.data = { ...cursor, state: cursor.state && { ...cursor.state, user: profileOf(subject) } };
  broadcast(ctx, subject, socket.data);
}

export function removeCursor(ctx: Context, { subject, data: cursor }: Socket<Cursor>): void {
  if (cursor === undefined) return;
  // The client may have reconnected before its old socket timed out.
  const isBack = ctx.local.sockets
    .all()
    .some((other) => other.subject === subject && other.data?.client === cursor.client);
  if (!isBack) broadcast(ctx, subject, { ...cursor, state: null });
}

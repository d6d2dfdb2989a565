// The status in the header. An open connection doesn't mean that the room answers, so this shows the state of both.

import { byId } from './dom.ts';
import { client } from './session.ts';

/** `silent`: the room's heartbeat is late, for an unknown reason. `moving`: the room has lost its node. */
type RoomState = 'open' | 'silent' | 'moving';

let room: RoomState = 'open';

export function showRoomState(state: RoomState): void {
  // `moving` says more than `silent`.
  if (state !== 'silent' || room === 'open') room = state;
  show();
}

function show(): void {
  const { status } = client;
  byId('status').dataset['status'] = status === 'open' ? room : status;
  if (status === 'open') byId('connection-error').hidden = true;
}

client.onStatus(show);

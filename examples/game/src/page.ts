// The script of the page: it joins a room, sends the pointer's position, and draws the room's two views.

import { connect } from '@actor/client';
import { live } from '@actor/client/live';
import { drawMatch, drawStatus, drawWorld, toWorld } from './draw.ts';
import type { Room } from './protocol.ts';
import { type Point, tickMs } from './world.ts';

// The name is kept in the address, so that a reload returns to the same seat.
const query = new URLSearchParams(location.search);
const name = query.get('name') ?? `Guest ${crypto.getRandomValues(new Uint16Array(1)).join()}`;
query.set('name', name);
history.replaceState(null, '', `?${query}`);

const client = connect({ url: '/actors', token: name });
const room = client.ref<typeof Room>('room', query.get('room') ?? '1');
const [world, match] = [live(room).world(), live(room).match()];
let failure: string | undefined;

function draw(): void {
  if (world.current.value) drawWorld(world.current.value, name);
  if (match.current.value) drawMatch(match.current.value, name);
  drawStatus(failure ?? (world.current.status === 'live' ? '' : 'Connecting…'));
}
world.subscribe(draw);
match.subscribe(draw);

let target: Point | undefined;
onpointermove = onpointerdown = (event: PointerEvent) => (target = toWorld(event));
// Inputs from an outage would be replayed after it, so the page sends none while the room is unreachable.
setInterval(() => {
  if (!target || world.current.status !== 'live') return;
  room.tell.steer(target);
  target = undefined;
}, tickMs);

try {
  for await (const _ of room.stream.play(undefined, { resume: () => undefined, resumeTimeoutMs: Infinity }))
    draw();
} catch (error) {
  failure = `Can't join. Use a name of up to 20 characters, and a room from 1 to 99. ${String(error)}`;
  draw();
}

// The page: opens the room that the address names, and sends what the user writes.

import type { ClientRef } from '@actor/client';
import type { Presence, Room } from '../contract.ts';
import { isRoomName, textMaxLength, typingMs } from '../rules.ts';
import { byId, nameOf, report } from './dom.ts';
import { showFleet, showHome } from './fleet-panel.ts';
import { showLines } from './lines.ts';
import { Outbox } from './outbox.ts';
import { showPeople } from './people.ts';
import { RoomList } from './room-list.ts';
import { client, me } from './session.ts';

const input = byId<HTMLInputElement>('text');
const outbox = new Outbox();
const rooms = new RoomList();
let visit = new AbortController();
let presence: ClientRef<typeof Presence>;
let typedAtMs = 0;

function openRoom(): void {
  const wanted = location.hash.slice(1);
  const name = isRoomName(wanted) ? wanted : 'lobby';
  // This ends the streams of the room before, which is how that room learns that we have left.
  visit.abort();
  const { signal } = (visit = new AbortController());
  const room = client.ref<typeof Room>('room', name);
  presence = client.ref<typeof Presence>('presence', name);

  document.title = `#${name} · Actor chat`;
  for (const id of ['title', 'welcome']) byId(id).textContent = name;
  rooms.open(name);
  outbox.open(name);
  showPeople(presence, signal).catch(report);
  showHome(room, signal).catch(report);
  showLines(room, signal, ({ id, key }) => {
    outbox.remove(key);
    rooms.heard(name, id);
  }).catch(report);
}

function send(text: string): boolean {
  byId('scroller').scrollTop = 0; // the list is upside down, so this is its end
  return text.trim() !== '' && outbox.add(text);
}

/** A plain tell is enough: when it is lost, the next one follows, or the room forgets by itself. */
function tellTyping(): void {
  const isTyping = input.value !== '';
  if (client.status !== 'open' || (isTyping && Date.now() - typedAtMs < typingMs / 2)) return;
  typedAtMs = isTyping ? Date.now() : 0;
  presence.tell.typing(isTyping);
}

input.maxLength = textMaxLength;
input.placeholder = `Write as ${nameOf(me)}`;
input.oninput = tellTyping;
byId('composer').onsubmit = (event) => {
  event.preventDefault();
  if (send(input.value)) input.value = '';
  tellTyping();
};
for (const one of byId('prompts').querySelectorAll('button')) one.onclick = () => void send(one.textContent);

addEventListener('hashchange', openRoom);
openRoom();
showFleet();

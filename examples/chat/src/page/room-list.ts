// The list of rooms, each with its number of unread lines: the last line comes by a topic, the last one read from the user's own entity.

import { reliable } from '@actor/client';
import type { latest, Marks, Reader, Room } from '../contract.ts';
import { type RoomName, roomNames } from '../rules.ts';
import { byId, element, report } from './dom.ts';
import { client, forever } from './session.ts';

const markEveryMs = 1_000;

export class RoomList {
  readonly #reader = client.ref<typeof Reader>('reader');
  readonly #links = new Map<RoomName, HTMLElement>();
  readonly #last: Marks = {};
  #read: Marks = {};
  #open: RoomName | undefined;
  #isMarking = false;

  constructor() {
    for (const name of roomNames) {
      this.#links.set(name, Object.assign(element('a', '', name), { href: `#${name}` }));
      client.subscribe<typeof latest>(`latest/${name}`, (id) => this.heard(name, id));
    }
    byId('rooms').append(...this.#links.values());
    // A topic has no history, so ask for what was published while this page was not connected.
    client.onStatus((status) => status === 'open' && roomNames.forEach((name) => this.#catchUp(name)));
    setInterval(() => void this.#mark(), markEveryMs);
    this.#followMarks().catch(report);
  }

  open(name: RoomName): void {
    void this.#mark();
    this.#open = name;
    this.#show();
  }

  heard(name: RoomName, id: number): void {
    this.#last[name] = Math.max(id, this.#last[name] ?? 0);
    this.#show();
  }

  #catchUp(name: RoomName): void {
    client
      .ref<typeof Room>('room', name)
      .ask.history({}, { timeoutMs: 30_000 })
      .then(
        (lines) => this.heard(name, lines.at(-1)?.id ?? 0),
        () => {}, // the room's next line corrects the number
      );
  }

  async #followMarks(): Promise<void> {
    for await (const marks of this.#reader.stream.marks(undefined, forever)) {
      this.#read = marks;
      this.#show();
    }
  }

  async #mark(): Promise<void> {
    const room = this.#open;
    if (room === undefined || this.#isMarking || document.hidden || this.#unread(room) === 0) return;
    this.#isMarking = true;
    // When this fails, the lines are still unread at the next tick.
    await reliable(this.#reader)
      .tell.read({ room, id: this.#last[room] ?? 0 })
      .catch(() => {});
    this.#isMarking = false;
  }

  #unread(name: RoomName): number {
    return Math.max(0, (this.#last[name] ?? 0) - (this.#read[name] ?? 0));
  }

  #show(): void {
    for (const [name, link] of this.#links) {
      link.ariaCurrent = name === this.#open ? 'page' : null;
      link.dataset['unread'] = String(name === this.#open ? 0 : this.#unread(name));
    }
  }
}

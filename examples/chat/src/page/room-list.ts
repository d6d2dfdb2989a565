// The room list with unread counts. Each count is the difference of two views: the room's newest line, and the
// last line that the user has read.

import { reliable } from '@actor/client';
import { live } from '@actor/client/live';
import type { Marks, Reader, Room } from '../contract.ts';
import { type RoomName, roomNames } from '../rules.ts';
import { byId, element, watch } from './dom.ts';
import { client } from './session.ts';

const markEveryMs = 1_000;

export class RoomList {
  readonly #reader = client.ref<typeof Reader>('reader');
  readonly #links = new Map<RoomName, HTMLElement>();
  readonly #latestIds: Marks = {};
  /** The id of the last line that this tab has displayed in each room. */
  readonly #shown: Marks = {};
  /** The read positions stored in the user's reader entity. */
  #read: Marks = {};
  #openRoom: RoomName | undefined;

  constructor() {
    for (const name of roomNames) {
      this.#links.set(name, Object.assign(element('a', '', name), { href: `#${name}` }));
      watch(live(client.ref<typeof Room>('room', name)).lastId(), ({ value: id = 0 }) => {
        this.#latestIds[name] = id;
        this.#render();
      });
    }
    byId('rooms').append(...this.#links.values());
    document.addEventListener('visibilitychange', () => this.#render());
    void this.#syncReadMarks();
    watch(live(this.#reader).marks(), ({ value: marks = {} }) => {
      this.#read = marks;
      this.#render();
    });
  }

  open(name: RoomName): void {
    this.#openRoom = name;
    this.#render();
  }

  async #syncReadMarks(): Promise<never> {
    for (;;) {
      await new Promise((resolve) => setTimeout(resolve, markEveryMs));
      for (const room of roomNames) {
        const id = this.#shown[room] ?? 0;
        // If this fails, the next iteration retries.
        if (id > (this.#read[room] ?? 0))
          await reliable(this.#reader)
            .tell.read({ room, id })
            .catch(() => {});
      }
    }
  }

  #render(): void {
    for (const [name, link] of this.#links) {
      const last = this.#latestIds[name] ?? 0;
      if (name === this.#openRoom && !document.hidden) this.#shown[name] = last;
      const read = Math.max(this.#read[name] ?? 0, this.#shown[name] ?? 0);
      link.ariaCurrent = name === this.#openRoom ? 'page' : null;
      link.dataset['unread'] = String(Math.max(0, last - read));
    }
  }
}

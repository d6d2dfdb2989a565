// A Yjs client in simulated time. It sends what y-websocket's provider sends, which can't run here because it uses
// real timers.
import * as decoding from 'lib0/decoding';
import * as encoding from 'lib0/encoding';
import * as sync from 'y-protocols/sync';
import * as Y from 'yjs';
import {
  type Cursor,
  cursorsFrame,
  parseFrame,
  stateVectorFrame,
  updateFrame,
} from '../src/server/frames.ts';
import type { FakeSocket } from './fake-socket.ts';

export class SimulatedEditor {
  readonly doc = new Y.Doc();
  readonly text = this.doc.getText('text');
  readonly cursors = new Map<number, Cursor>();
  socket!: FakeSocket;
  /** The number of flushes that the server has answered. */
  flushedCount = 0;
  readonly #open: () => FakeSocket;

  constructor(open: () => FakeSocket) {
    this.#open = open;
    this.doc.on('update', (update, origin) => origin !== this && this.socket.write(updateFrame(update)));
    this.#connect();
  }

  get words(): string[] {
    return this.text.toJSON().match(/<[^>]+>/g) ?? [];
  }

  type(word: string): void {
    this.text.insert(this.text.length, `<${word}>`);
  }

  sendCursor(cursor: Cursor): void {
    this.socket.write(cursorsFrame([cursor]));
  }

  reconnectIfClosed(): void {
    if (this.socket.closeCode !== undefined) this.#connect();
  }

  #connect(): void {
    const socket = (this.socket = this.#open());
    socket.onFrame = (frame) => {
      const [reader, reply] = [decoding.createDecoder(frame as Uint8Array), encoding.createEncoder()];
      if (decoding.readVarUint(reader) === 0) {
        encoding.writeVarUint(reply, 0);
        sync.readSyncMessage(reader, reply, this.doc, this);
        if (encoding.length(reply) > 1) socket.write(encoding.toUint8Array(reply));
        return;
      }
      const message = parseFrame(frame as Uint8Array);
      if (message?.kind === 'flush') this.flushedCount += 1;
      for (const cursor of message?.kind === 'cursors' ? message.cursors : []) {
        const clock = this.cursors.get(cursor.client)?.clock ?? 0;
        if (cursor.clock > clock || (cursor.clock === clock && cursor.state === null))
          this.cursors.set(cursor.client, cursor);
      }
    };
    socket.write(stateVectorFrame(this.doc));
  }
}

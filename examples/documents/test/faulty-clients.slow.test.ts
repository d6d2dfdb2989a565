// Tests frames that y-websocket's provider never sends. None may harm the document or its other editors.
import * as encoding from 'lib0/encoding';
import { expect, test } from 'vitest';
import * as Y from 'yjs';
import { stateVectorFrame, updateFrame } from '../src/server/frames.ts';
import { withDocument } from './document-world.ts';

/** Numbers and strings are written as Yjs writes them, and bytes as they are. */
const encode = (...values: (number | string | Uint8Array)[]): Uint8Array =>
  encoding.encode((writer) => {
    for (const value of values)
      if (typeof value === 'number') encoding.writeVarUint(writer, value);
      else if (typeof value === 'string') encoding.writeVarString(writer, value);
      else encoding.writeUint8Array(writer, value);
  });

const repeat = (count: number, bytes: Uint8Array) => Buffer.alloc(count * bytes.length, bytes);
const embed = (json: string) => encode(1, 1, 7, 0, 5, 1, 'text', json, 0);

function updateOf(change: (doc: Y.Doc) => void): Uint8Array {
  const doc = new Y.Doc();
  change(doc);
  return Y.encodeStateAsUpdate(doc);
}

test.each<[string, (client: number) => Uint8Array]>([
  ['an embed that is too deep to encode', () => embed(`{"image":${'['.repeat(1e5)}${']'.repeat(1e5)}}`)],
  ['an embed that Quill throws on', () => embed('{"formula":"x"}')],
  ['a nested type', () => updateOf((doc) => doc.getText('text').insertEmbed(0, new Y.Map()))],
  ['an empty item', () => encode(1, 1, 7, 0, 4, 1, 'text', '', 0)],
  ['text and then an empty deletion', () => encode(1, 1, 7, 0, 4, 1, 'text', '<half>', 1, 8, 1, 0, 0)],
  [
    "a fault that waits for another editor's edit",
    (ada) => encode(1, 1, 7, 0, Uint8Array.of(0xc4), ada, 9, 7, 5, 'x', 0),
  ],
  ['too many items', () => encode(1, 500_001, 7, 0, repeat(500_001, encode(1, 1, 'b', 1)), 0)],
  ['too many JSON values', () => encode(1, 1, 7, 0, 6, 1, 'text', 'bold', `[${'0,'.repeat(5e5)}0]`, 0)],
])('an update with %s is rejected whole, and editing and loading go on', (_, updateFor) =>
  withDocument(
    async ({ cluster, open }) => {
      const [ada, bob, eve] = [open('ada', 1), open('bob', 2), open('eve', 3)];
      ada.type('before');
      await cluster.sleep(100);
      bob.socket.write(updateFrame(updateFor(ada.doc.clientID)));
      await cluster.sleep(1_000);
      ada.type('after');
      await cluster.sleep(100);
      await cluster.crash();
      const fresh = open('eve');
      await cluster.sleep(15_000);
      expect([eve, fresh].map(({ text }) => text.toDelta())).toEqual(
        Array(2).fill([{ insert: '<before><after>' }]),
      );
      expect(bob.socket.closeCode).toBe(4400);
    },
    { seeds: 1 },
  ),
);

test.each([
  ['too many cursors', [1], encode(10_000, repeat(10_000, encode(1, 1, '{}')))],
  ['a huge state vector', [0, 0], encode(600_000, repeat(600_000, encode(1, 1)))],
])("a reader's frame with %s closes its socket", (_, header, body) =>
  withDocument(
    async ({ cluster, open }) => {
      const eve = open('eve');
      eve.socket.write(encode(...header, body.length, body));
      await cluster.sleep(1_000);
      expect(eve.socket.closeCode).toBe(4400);
    },
    { seeds: 1 },
  ),
);

test('a reader that keeps asking for the whole document gets it once', () =>
  withDocument(async ({ cluster, open }) => {
    open('ada').type('x'.repeat(10_000));
    await cluster.sleep(100);
    const eve = open('eve');
    let bytes = 0;
    eve.socket.onFrame = (frame) => (bytes += frame.length);
    eve.socket.write(...Array.from({ length: 20 }, () => stateVectorFrame(eve.doc)));
    await cluster.sleep(1_000);
    expect(Math.round(bytes / 10_000)).toBe(1);
  }));

test("one user can't take all sockets of a document", () =>
  withDocument(
    async ({ cluster, open }) => {
      const eves = Array.from({ length: 101 }, () => open('eve'));
      await cluster.sleep(1_000);
      const ada = open('ada');
      await cluster.sleep(100);
      expect([ada, ...eves].flatMap(({ socket }) => socket.closeCode ?? [])).toEqual([1013]);
      expect(ada.socket.closeCode).toBeUndefined();
    },
    { seeds: 1 },
  ));

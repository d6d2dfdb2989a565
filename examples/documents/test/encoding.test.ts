// Tests that the server's encoding equals that of Yjs, although it never parses or copies an image.
import { expect, onTestFinished, test, vi } from 'vitest';
import * as Y from 'yjs';
import { applySnapshot, applyUpdate, encodeDocument } from '../src/server/encoding.ts';
import { missingUpdatesFrame } from '../src/server/frames.ts';

const imageOf = (letter: string) => ({ image: letter.repeat(20_000) });

/** Returns a document with text, images, a long link and a deletion, and the update of each edit. */
function write() {
  const [doc, updates] = [new Y.Doc(), [] as Uint8Array[]];
  doc.on('update', (update) => updates.push(update));
  const text = doc.getText('text');
  text.insert(0, 'one');
  text.insertEmbed(1, imageOf('é'));
  text.insert(2, 'two', { link: 'x'.repeat(20_000) });
  text.insertEmbed(0, imageOf('b'), { width: '10' });
  text.insertEmbed(0, { image: 'small' });
  text.delete(3, 2);
  return { doc, updates };
}

test('loading and opening a document neither parses nor copies its images', () => {
  const [snapshot, loaded] = [Y.encodeStateAsUpdate(write().doc), new Y.Doc()];
  const parse = vi.spyOn(JSON, 'parse');
  onTestFinished(() => parse.mockRestore());
  applySnapshot(loaded, snapshot);
  expect(parse.mock.calls.filter(([json]) => json.length > 100)).toHaveLength(0);
  const copied = missingUpdatesFrame(loaded, Uint8Array.of(0)).filter(
    ({ buffer }) => buffer !== snapshot.buffer,
  );
  expect(Buffer.concat(copied).length).toBeLessThan(500);
  expect(Buffer.concat(encodeDocument(loaded)).equals(snapshot)).toBe(true);
});

test.each([0, 1, 2, 3, 4])('a document that waits for update %i is encoded with all later ones', (late) => {
  const { doc, updates } = write();
  const [server, reference, client] = [new Y.Doc(), new Y.Doc(), new Y.Doc()];
  const [lateUpdate] = updates.splice(late, 1) as [Uint8Array];
  for (const update of updates) {
    applyUpdate(server, update);
    Y.applyUpdate(reference, update);
  }
  const encoded = Buffer.concat(encodeDocument(server));
  expect(encoded.equals(Y.encodeStateAsUpdate(reference))).toBe(true);

  applyUpdate(server, lateUpdate);
  Y.applyUpdate(client, Buffer.concat(encodeDocument(server)));
  expect(client.getText('text').toDelta()).toEqual(doc.getText('text').toDelta());
});

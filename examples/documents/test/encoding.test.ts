// Tests that the server's encoding equals that of Yjs, although it never parses or copies an image.
import * as prng from 'lib0/prng';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as Y from 'yjs';
import { applySnapshot, applyUpdate, encodeDocument } from '../src/server/encoding.ts';
import { missingUpdatesFrames } from '../src/server/frames.ts';
import { splitDocument } from '../src/server/splitting.ts';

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
  const copied = missingUpdatesFrames(splitDocument(loaded, Uint8Array.of(0)))
    .flat(2)
    .filter(({ buffer }) => buffer !== snapshot.buffer);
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

test.each([1, 2, 3, 4])(
  'a split document arrives in small updates, with all its formats (seed %i)',
  (seed) => {
    const random = prng.create(seed);
    const [server, client, ...authors] = Array.from({ length: 5 }, (_, index) =>
      Object.assign(new Y.Doc(), { clientID: index }),
    ) as [Y.Doc, Y.Doc, ...Y.Doc[]];
    const copy = (from: Y.Doc, to: Y.Doc) =>
      Y.applyUpdate(to, Y.encodeStateAsUpdate(from, Y.encodeStateVector(to)));
    for (let step = 0; step < 150; step++) {
      const author = prng.oneOf(random, authors);
      const text = author.getText('text');
      const [index, kind] = [prng.int32(random, 0, text.length), prng.int32(random, 0, 5)];
      const length = prng.int32(random, 0, Math.min(30, text.length - index));
      if (kind === 0) text.insertEmbed(index, { image: 'x'.repeat(60_000) });
      else if (kind === 1) text.delete(index, Math.min(3, length));
      else if (kind <= 3) text.format(index, length, { bold: prng.bool(random) || null });
      else text.insert(index, prng.word(random, 5, 20));
      if (prng.bool(random)) copy(prng.oneOf(random, authors), author);
      if (step === 10 && seed % 2 === 0) copy(author, client);
    }
    const whole = new Y.Doc();
    for (const author of [...authors, client]) copy(author, whole);
    applyUpdate(server, Y.encodeStateAsUpdate(whole));

    const updates = splitDocument(server, Y.encodeStateVector(client)).map((chunks) => Buffer.concat(chunks));
    expect(updates.length).toBeGreaterThan(2);
    expect(Math.max(...updates.map(({ length }) => length))).toBeLessThan(270_000);
    for (const update of updates) Y.applyUpdate(client, update);
    expect(client.getText('text').toDelta()).toEqual(whole.getText('text').toDelta());
  },
);

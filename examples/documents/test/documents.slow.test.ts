// Tests the documents on three simulated nodes.
import { withHeaders } from '@actor/core';
import { expect, onTestFinished, test, vi } from 'vitest';
import * as Y from 'yjs';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { documentMaxBytes, piecesProtocol } from '../src/contract.ts';
import { flushFrame, updateFrame } from '../src/server/frames.ts';
import { saveVersion } from '../src/server/versions.ts';
import { withDocument } from './document-world.ts';
import { bytesOf } from './simulated-nodes.ts';

const imagesOf = ({ doc }: { doc: Y.Doc }) => doc.getArray<Uint8Array>('images');

test('a reader sees edits but makes none, a stranger sees nothing, and a revoked editor is cut off', () =>
  withDocument(async ({ cluster, as, open }) => {
    const [ada, bob, eve, mal] = [open('ada', 1), open('bob', 2), open('eve', 3), open('mal', 1)];
    for (const [name, editor] of Object.entries({ bob, eve, mal })) editor.type(name);
    await cluster.sleep(500);
    expect([ada.words, mal.words, mal.socket.closeCode]).toEqual([['<bob>'], ['<mal>'], 4403]);
    expect(eve.words).toContain('<bob>');

    await as('ada').ask.shareLink('editor');
    await as('ada').ask.share({ user: 'bob', access: 'none' });
    bob.type('revoked');
    ada.type('secret');
    await cluster.sleep(500);
    expect([ada.words, bob.words, bob.socket.closeCode]).toEqual([
      ['<bob>', '<secret>'],
      ['<bob>', '<revoked>'],
      4403,
    ]);
    const forbidden = { refusal: { name: 'forbidden' } };
    await expect(as('bob').ask.join()).rejects.toMatchObject(forbidden);
    await expect(as('eve').ask.share({ user: 'eve', access: 'editor' })).rejects.toMatchObject(forbidden);
    await expect(as('mal').ask.create('Mine')).rejects.toMatchObject(forbidden);
    await expect(saveVersion(as('eve'), 'one', Y.encodeStateAsUpdate(eve.doc))).rejects.toMatchObject(
      forbidden,
    );
  }));

test("a user's list follows joins, renames and the deletion, which also closes the sockets", () =>
  withDocument(async ({ cluster, as, open }) => {
    const list = async (user: string) => {
      await cluster.drainOutbox();
      return (await cluster.app.libraries.get(user).ask.list(undefined)).documents;
    };
    await as('ada').ask.shareLink('reader');
    await as('joe').ask.join();
    await as('bob').ask.rename('Plans');
    expect(await list('joe')).toEqual([{ id: 'a', title: 'Plans', role: 'reader' }]);
    const joe = open('joe');
    await cluster.sleep(100);
    await as('ada').ask.remove();
    await cluster.sleep(500);
    joe.reconnectIfClosed();
    await cluster.sleep(500);
    expect([await list('joe'), await list('ada'), joe.socket.closeCode]).toEqual([[], [], 4404]);
    await expect(as('joe').ask.join()).rejects.toMatchObject({ refusal: { name: 'missing' } });
  }));

test('a change that the network has delayed does not undo a later one', () =>
  withDocument(async ({ as }) => {
    const { accessRevision, titleRevision } = await as('ada').ask.info();
    const { ask } = withHeaders(as('ada'), { revision: String(accessRevision) });
    const rename = (title: string) =>
      withHeaders(as('ada'), { revision: String(titleRevision) }).ask.rename(title);
    await ask.share({ user: 'bob', access: 'editor' });
    await rename('New');
    for (const late of [
      ask.share({ user: 'bob', access: 'none' }),
      ask.shareLink('editor'),
      rename('Old'),
    ].map((call) => call.catch((error: unknown) => error)))
      expect(await late).toMatchObject({ refusal: { name: 'outdated' } });
  }));

test("an editor's renames don't hold up the owner's change of access", () =>
  withDocument(async ({ as }) => {
    const { accessRevision } = await as('ada').ask.info();
    await as('bob').ask.rename('Mine');
    await withHeaders(as('ada'), { revision: String(accessRevision) }).ask.share({
      user: 'bob',
      access: 'none',
    });
    await expect(as('bob').ask.info()).rejects.toMatchObject({ refusal: { name: 'forbidden' } });
  }));

test('a repeated request for a stored version succeeds without saving it again', () =>
  withDocument(async ({ as }) => {
    const outline = Y.encodeStateAsUpdate(new Y.Doc());
    await saveVersion(as('bob'), 'one', outline);
    // A reader can't save a version, so only an answer from the list of versions succeeds.
    await as('ada').ask.share({ user: 'bob', access: 'reader' });
    expect(await saveVersion(as('bob'), 'one', outline)).toBe('saved');
  }));

test('a client that joins pieces gets a large document as one update, and any other as several', () =>
  withDocument(
    async ({ cluster, open }) => {
      const ada = open('ada');
      await cluster.sleep(500);
      for (let count = 0; count < 3; count++) imagesOf(ada).push([bytesOf(200_000)]);
      await cluster.sleep(2_000);
      const counts = [open('bob', 1, piecesProtocol), open('bob')].map((editor) => {
        const lengths: number[] = [];
        editor.doc.on('update', () => lengths.push(imagesOf(editor).length));
        return lengths;
      });
      await cluster.sleep(2_000);
      expect(counts).toEqual([[3], [1, 2, 3]]);
    },
    { seeds: 1 },
  ));

test('removed members leave room for others, and stay locked out however many they are', () =>
  withDocument(
    async ({ as }) => {
      const { ask } = as('ada');
      for (let count = 0; count < 210; count++) await ask.share({ user: `gone-${count}`, access: 'none' });
      for (let count = 3; count < 200; count++) await ask.share({ user: `user-${count}`, access: 'reader' });
      await expect(ask.share({ user: 'joe', access: 'reader' })).rejects.toMatchObject({
        refusal: { name: 'full' },
      });
      await ask.share({ user: 'bob', access: 'none' });
      await ask.share({ user: 'joe', access: 'reader' });
      const { members } = await ask.info();
      expect([members.length, members[1]]).toEqual([400, { user: 'bob', role: 'none' }]);
      await ask.share({ user: 'joe', access: 'none' });
      await ask.shareLink('editor');
      for (const user of ['gone-0', 'bob', 'joe'])
        await expect(as(user).ask.join()).rejects.toMatchObject({ refusal: { name: 'forbidden' } });
      await ask.share({ user: 'gone-0', access: 'reader' });
      await as('gone-0').ask.join();
    },
    { seeds: 1 },
  ));

test("a flush is answered only once the editor's updates survive a crash, and never for a reader", () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, eve] = [open('ada'), open('eve')];
    await cluster.sleep(500);
    imagesOf(ada).push([bytesOf(2_000_000)]);
    for (const editor of [ada, eve]) {
      editor.type('last');
      editor.socket.write(flushFrame);
    }
    while (ada.flushedCount === 0) await cluster.sleep(1);
    await cluster.crash();
    const fresh = open('bob');
    await cluster.sleep(15_000);
    expect([fresh.words, imagesOf(fresh).length, eve.flushedCount]).toEqual([['<last>'], 1, 0]);
  }));

test('a malformed frame or update closes only its own socket, and the document still loads', () =>
  withDocument(async ({ cluster, open }) => {
    // This update can be decoded, but its one string follows an item that its own client has not created yet.
    const unappliable = Uint8Array.of(1, 1, 5, 0, 0x84, 5, 9, 1, 120, 0);
    const frames = [
      'text',
      Uint8Array.of(0, 2, 200),
      updateFrame(Uint8Array.of(9, 9)),
      updateFrame(unappliable),
    ];
    const [ada, faulty] = [open('ada'), frames.map(() => open('bob'))];
    frames.forEach((frame, at) => faulty[at]?.socket.write(frame));
    await cluster.sleep(100);
    ada.type('after');
    await cluster.sleep(100);
    expect([ada, ...faulty].map(({ socket }) => socket.closeCode)).toEqual([
      undefined,
      4400,
      4400,
      4400,
      4400,
    ]);
    await cluster.crash();
    const fresh = open('eve');
    await cluster.sleep(15_000);
    expect(fresh.words).toEqual(['<after>']);
  }));

test('compaction keeps the store small, a reconnect stores nothing, and a version keeps its content', () =>
  withDocument(async ({ cluster, as, open }) => {
    const ada = open('ada');
    ada.type('first');
    await cluster.sleep(100);
    for (const _ of ['request', 'repeat'])
      await saveVersion(as('bob'), 'one', Y.encodeStateAsUpdate(ada.doc));
    expect((await as('eve').ask.info()).versions).toHaveLength(1);
    ada.text.delete(0, ada.text.length);
    for (let round = 0; round < 10; round++) {
      imagesOf(ada).push([bytesOf(round % 2 ? 600_000 : 200_000)]);
      imagesOf(ada).delete(0);
      await cluster.sleep(300);
    }
    ada.type('last');
    await cluster.drainOutbox();
    await cluster.sleep(1_000);
    const storedBytes = cluster.storedBytes();
    expect(storedBytes).toBeLessThan(700_000);
    ada.socket.terminate();
    ada.reconnectIfClosed();
    await cluster.sleep(1_000);
    expect(cluster.storedBytes()).toBe(storedBytes);

    await cluster.crash();
    const [fresh, earlier] = [open('eve'), new Y.Doc()];
    await cluster.sleep(15_000);
    const [version] = (await as('eve').ask.info()).versions;
    for await (const part of as('eve').stream.version(version?.id ?? '')) Y.applyUpdate(earlier, part);
    expect([fresh.words, earlier.getText('text').toJSON()]).toEqual([['<last>'], '<first>']);
  }));

test('a full document rejects an edit, but accepts a deletion, and then has room again', () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, bob] = [open('ada'), open('bob')];
    const image = bytesOf(documentMaxBytes * 0.55);
    imagesOf(ada).push([image]);
    await cluster.sleep(3_000);
    imagesOf(bob).push([image]);
    await cluster.sleep(3_000);
    expect([bob.socket.closeCode, imagesOf(ada).length]).toEqual([4413, 1]);
    imagesOf(ada).delete(0);
    await cluster.sleep(1_000);
    imagesOf(ada).push([image]);
    await cluster.sleep(3_000);
    expect(ada.socket.closeCode).toBeUndefined();
  }));

test.each(seeds({ first: 1, count: 10, always: 1 }))(
  'editors converge through faults, and no edit that was seen is lost (seed %i)',
  (seed) =>
    withDocument(
      async ({ cluster, deploy, open }) => {
        const editors = [open('ada', 1), open('bob', 2), open('ada', 3)];
        const witness = open('eve', 2);
        let count = 0;
        async function typeDuring(fault: Promise<unknown>): Promise<void> {
          let isOver = false;
          for (void fault.finally(() => (isOver = true)); !isOver; await cluster.sleep(200)) {
            const editor = editors[count % 3];
            if (count % 40 === 0 && editor) imagesOf(editor).push([bytesOf(300_000, count)]);
            editor?.type(`${count++}`);
            for (const one of [...editors, witness]) one.reconnectIfClosed();
          }
          await fault;
        }
        for (const node of [1, 2, 3])
          await typeDuring(cluster.crash(`node-${node}`).then(() => cluster.sleep(2_000)));
        await typeDuring(deploy());
        await typeDuring(cluster.sleep(20_000));
        await cluster.sleep(2_000);
        for (const { words } of [...editors, witness]) expect(words).toEqual(editors[0]?.words);
        expect(witness.words).toHaveLength(count);

        // The crash comes at the moment at which the witness first sees an edit, while later ones are on their way.
        const seen = new Promise((resolve) => witness.doc.once('update', resolve));
        editors.forEach((editor, at) => editor.type(`last ${at}`));
        await seen;
        await cluster.crash();
        const fresh = open('eve');
        for (let tries = 0; tries < 20; tries++)
          await cluster.sleep(1_000).then(() => fresh.reconnectIfClosed());
        expect(fresh.words).toEqual(expect.arrayContaining(witness.words));
        expect(imagesOf(fresh).length).toBe(Math.ceil(count / 40));
      },
      { seed, seeds: 1 },
    ),
);

test('formats, embeds and deletions that were made offline and out of order are accepted', () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, bob] = [open('ada', 1), open('bob', 2)];
    ada.socket.terminate();
    const [other, updates] = [new Y.Doc(), [] as Uint8Array[]];
    other.on('update', (update) => updates.push(update));
    for (const word of ['<a>', '<b>', '<c>'])
      other.getText('text').insert(0, word, { link: 'https://a.example/1,2' });
    for (const update of updates.filter((_, at) => at !== 1)) Y.applyUpdate(ada.doc, update);
    ada.text.insertEmbed(1, { image: 'data:image/png;base64,AAAA' }, { width: '10' });
    ada.text.format(0, 2, { header: 1, link: null });
    ada.text.delete(2, 1);
    ada.reconnectIfClosed();
    await cluster.sleep(500);
    for (const update of updates) Y.applyUpdate(ada.doc, update);
    await cluster.sleep(500);
    expect([ada.socket.closeCode, bob.text.toDelta()]).toEqual([undefined, ada.text.toDelta()]);
    expect(bob.words).toContain('<c>');
  }));

test('opening a document encodes no image again, and shows no deleted content', () =>
  withDocument(async ({ cluster, open }) => {
    const [ada, image] = [open('ada'), 'é'.repeat(20_000)];
    ada.type('secret');
    ada.text.insertEmbed(0, { image });
    ada.text.delete(1, 8);
    ada.type('public');
    await cluster.sleep(500);
    const stringify = vi.spyOn(JSON, 'stringify');
    onTestFinished(() => stringify.mockRestore());
    const [eve, frames] = [open('eve'), [] as Uint8Array[]];
    const { onFrame } = eve.socket;
    // The client encodes what it applies, so it gets the frames later.
    eve.socket.onFrame = (frame) => frames.push(frame as Uint8Array);
    await cluster.sleep(500);
    const encodedImages = stringify.mock.calls.filter(([value]) => value?.image === image);
    stringify.mockRestore();
    expect(encodedImages.length).toBe(0);
    frames.forEach(onFrame);
    expect(eve.text.toDelta()).toEqual([{ insert: { image } }, { insert: '<public>' }]);
    expect(Buffer.concat(frames).includes('secret')).toBe(false);
  }));

test('an edit that fits once deleted content is compacted is not rejected for good', () =>
  withDocument(
    async ({ cluster, open }) => {
      const ada = open('ada');
      for (const share of [0.85, 0.12]) {
        imagesOf(ada).push([bytesOf(documentMaxBytes * share)]);
        await cluster.sleep(5_000);
      }
      imagesOf(ada).delete(1);
      imagesOf(ada).push([bytesOf(documentMaxBytes * 0.06)]);
      for (let tries = 0; tries < 20; tries++) {
        await cluster.sleep(200);
        expect(ada.socket.closeCode).not.toBe(4413);
        ada.reconnectIfClosed();
      }
      const eve = open('eve');
      await cluster.sleep(3_000);
      expect(imagesOf(eve).length).toBe(2);
    },
    { seeds: 1 },
  ));

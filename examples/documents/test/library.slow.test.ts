// Tests the limit on the documents that one user owns.
import { withHeaders } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { ownedDocumentsMax } from '../src/contract.ts';
import { app, createDocument } from '../src/server/app.ts';
import { reservationMs } from '../src/server/library.ts';

test('a user owns a limited number of documents, and deleted, shared or failed ones leave room', () =>
  testCluster({ host: app, seeds: 1 }, async (cluster) => {
    const as = (subject: string, id: string) => withHeaders(cluster.app.documents.get(id), { subject }).ask;
    const create = (id: string, owner = 'ada') =>
      createDocument(cluster.app, { id, owner, title: id }).then(
        () => 'created',
        (error: { refusal: { name: string } }) => error.refusal.name,
      );
    for (let count = 0; count < ownedDocumentsMax - 2; count++)
      cluster.app.libraries.get('ada').tell.put({ id: `old-${count}`, title: '', role: 'owner' });
    await create('shared', 'bob');
    await as('bob', 'shared').share({ user: 'ada', access: 'editor' });
    await cluster.drainOutbox();
    expect(await create('shared')).toBe('forbidden');
    await cluster.sleep(reservationMs);

    const results = await Promise.all(['a', 'b', 'c'].map((id) => create(id)));
    expect(results).toEqual(['created', 'created', 'tooManyDocuments']);
    await expect(as('ada', 'c').info()).rejects.toMatchObject({ refusal: { name: 'missing' } });
    await cluster.sleep(reservationMs);
    expect([await create('a'), await create('c')]).toEqual(['created', 'tooManyDocuments']);

    await as('ada', 'a').remove();
    await cluster.drainOutbox();
    expect(await create('c')).toBe('created');
  }));

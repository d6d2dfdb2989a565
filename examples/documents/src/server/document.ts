// The entity of one document. It combines access, editing and the log, and adds the saved versions.

import { durable, refuse } from '@actor/core';
import { adoptBlob, blobHandlers, deleteBlob, streamBlob } from '../blobs/index.ts';
import { versionsMax } from '../contract.ts';
import { accessHandlers, requireRole, userOf } from './access.ts';
import { editingHandlers } from './editing.ts';
import { encodeDocument } from './encoding.ts';
import { load, logHandlers } from './log.ts';
import { Document, local, state } from './protocol.ts';

export const document = durable(Document, {
  state,
  local,
  // Each node's link is a stream. Downloads of versions are too, and must not use them all.
  streamsMax: 1_000,
  subjectStreamsMax: 4,
  onStop: (ctx) => ctx.local.doc?.destroy(),
  on: {
    ...accessHandlers,
    ...editingHandlers,
    ...logHandlers,
    ...blobHandlers,

    info(ctx) {
      const { title, titleRevision = 0, accessRevision = 0, linkAccess, members, versions } = ctx.state;
      return {
        id: ctx.entityId,
        role: requireRole(ctx, 'reader'),
        title,
        titleRevision,
        accessRevision,
        linkAccess,
        members: Array.from(members, ([user, role]) => ({ user, role })),
        versions,
        host: ctx.args.name,
      };
    },

    async content(ctx) {
      requireRole(ctx, 'editor');
      return Buffer.concat(encodeDocument(await load(ctx)));
    },

    addVersion(ctx, { key, blob }) {
      requireRole(ctx, 'editor');
      const { versions } = ctx.state;
      if (versions.some((one) => one.key === key)) return void ctx.self.tell.blobDiscard(blob.id);
      adoptBlob(ctx, blob);
      versions.unshift({ ...blob, key, author: userOf(ctx), savedAtMs: ctx.now() });
      for (const oldest of versions.splice(versionsMax)) deleteBlob(ctx, oldest);
    },

    async *version(ctx, id) {
      requireRole(ctx, 'reader');
      const version = ctx.state.versions.find((one) => one.id === id);
      if (version === undefined) throw refuse(Document, 'notFound');
      yield* streamBlob(ctx, version);
    },
  },
});

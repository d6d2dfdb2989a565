// Blobs of the collaborative editor: an entity has each adopted value whole, and in the end no part of any other.
import assert from 'node:assert/strict';
import { ask, durable, protocol, reliable } from '@actor/core';
import { Parts } from '../../../../../examples/documents/src/blobs/blob.ts';
import * as blob from '../../../../../examples/documents/src/blobs/index.ts';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertLatest } from '../model.ts';
import type { Call, Row } from '../row.ts';

const state = () => ({ scan: null as blob.BlobRef | null, blobs: blob.blobState() });
const Scanner = protocol('scanner', {
  replace: ask<blob.BlobRef>(),
  read: ask<void, { value: Uint8Array | null; ids: string[] }>(),
  ...blob.blobMessages,
});
const scanner = durable(Scanner, {
  state,
  on: {
    ...blob.blobHandlers,
    replace(ctx, scan) {
      blob.adoptBlob(ctx, scan);
      if (ctx.state.scan) blob.deleteBlob(ctx, ctx.state.scan);
      ctx.state.scan = scan;
    },
    async read(ctx) {
      const { items } = await ctx.collection(Parts).range({ limit: 1_000 });
      const owners = [...items.map(({ key }) => key.replace(/\/.*/, '')), ...ctx.state.blobs.uploads.keys()];
      return {
        value: ctx.state.scan && (await blob.readBlob(ctx, ctx.state.scan)),
        ids: [...new Set(owners)],
      };
    },
  },
});

/** Every eighth value has two parts, with its text in both. More would make the row the most expensive. */
const valueOf = ({ text, number }: Call): Buffer =>
  Buffer.from(number % 8 === 3 ? `${text}\n${' '.repeat(blob.partBytes)}${text}` : `${text}\n`);

export const blobs: Row = {
  feature: 'blobs',
  // An operation can delete or replace the entity in the middle of an upload, whose writer then starts again.
  expectedErrors: { always: [/scanner.*The blob \S+ has expired/s] },
  // A reminder deletes an interrupted upload after ten minutes.
  recoveryHours: { crash: 1, deploy: 1, rollback: 1, outage: 1, restore: 1, import: 1, backup: 1 },
  create: () => ({
    entityOf: ({ user }) => ({ type: 'scanner', id: user }),
    hostEarlier: (cluster) => hostWithoutFeature(cluster, 'scanner', state),
    host(cluster) {
      const scanners = cluster.entities(scanner);
      return {
        async call(call) {
          const ref = scanners.get(call.user);
          await reliable(ref).ask.replace(await blob.writeBlob(ref, valueOf(call)));
        },
        remove: ({ user }) => scanners.delete(user),
        erase: (user) => scanners.delete(user),
        async check(user, calls) {
          const { value, ids } = await scanners.get(user).ask.read();
          const text = value ? Buffer.from(value).toString().split('\n')[0] : undefined;
          assertLatest('the scanner', text, calls);
          const call = calls.find((one) => one.text === text);
          if (call && value) assert(valueOf(call).equals(value), `the value of ${call.id} is damaged`);
          assert.equal(ids.length, value ? 1 : 0, `the scanner has parts of the blobs ${ids.join(', ')}`);
        },
      };
    },
  }),
};

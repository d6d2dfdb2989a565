// An application that stores large values, and can fill the file system of its `DATA_DIR`. That file system is
// mounted only for this process.

import { serve } from '@actor/serve';
import { raftBackend } from '@actor/serve/raft';
import { rm, statfs, writeFile } from 'node:fs/promises';
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, storeFailureOf } from '@actor/core';

const filler = `${process.env.DATA_DIR}/../filler`;
const document = durable(protocol('document', { put: ask(), version: ask() }), {
  state: () => ({ version: 0, text: '' }),
  on: {
    put(ctx, version) {
      ctx.state = { version, text: ''.padEnd(200_000, String(version)) };
    },
    version: (ctx) => ctx.state.version,
  },
});

async function fill() {
  const { bavail, bsize } = await statfs(process.env.DATA_DIR);
  if (bavail * bsize > 500_000_000) throw new Error('DATA_DIR must be on a small file system of its own.');
  const chunks = Array(500).fill(Buffer.alloc(1_000_000));
  return writeFile(filler, chunks).catch(({ code }) => code);
}

await serve(
  defineApp((cluster) => cluster.entities(document, { passivateAfterMs: 1_000 })),
  {
    name: 'counters',
    backend: raftBackend(),
    readinessPath: '/ready',
    routes: (documents) => async (request, response) => {
      const [, action, id, version] = request.url.split('/');
      const actions = {
        fill,
        free: () => rm(filler).then(() => 'freed'),
        put: () =>
          documents
            .get(id)
            .ask.put(Number(version))
            .then(() => 'stored'),
        version: () => documents.get(id).ask.version(),
      };
      response.end(
        `${await actions[action]().catch((error) => storeFailureOf(error) ?? error.code ?? error)}`,
      );
    },
  },
);

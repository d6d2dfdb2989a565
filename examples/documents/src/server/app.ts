// Hosts the documents and the users' lists on a node, and connects y-websocket's sockets to them.

import { defineApp } from '@actor/cluster';
import { type User, withHeaders } from '@actor/core';
import { documentMaxBytes, piecesProtocol, socketPath } from '../contract.ts';
import { SocketServer } from '../sockets/index.ts';
import { document } from './document.ts';
import { cursorsFrame, pieceFrame } from './frames.ts';
import { library } from './library.ts';

export const app = defineApp((cluster) => ({
  documents: cluster.entities(document, {
    args: () => ({ name: cluster.self().nodeId, runtime: cluster.system.runtime }),
    passivateAfterMs: 30_000,
  }),
  libraries: cluster.entities(library),
}));

export type Handles = ReturnType<typeof app>;

export const isDocumentId = (id: string): boolean => /^[\w-]{1,64}$/.test(id);

export const socketLimits = {
  // A client that has worked offline sends all its changes in one frame.
  frameMaxBytes: documentMaxBytes,
  receivedMaxBytes: 8 * documentMaxBytes,
  unsentMaxBytes: 2 * documentMaxBytes,
  bytesPerSecond: 16 * 2 ** 20,
  // The provider echoes each move of every other cursor.
  framesPerSecond: 1_000,
};

export function createSocketServer(
  { documents }: Handles,
  authenticate: (token: string | undefined) => User | undefined,
): SocketServer {
  return new SocketServer({
    path: socketPath,
    limits: socketLimits,
    route({ pathname, searchParams }, _, protocols) {
      const id = pathname.slice(socketPath.length);
      const user = authenticate(searchParams.get('token') ?? undefined);
      if (user === undefined || !isDocumentId(id)) return undefined;
      const pieces = protocols.includes(piecesProtocol) && {
        protocol: piecesProtocol,
        wrapPiece: pieceFrame,
      };
      return { ...user, ...pieces, entity: documents.get(id), heartbeat: cursorsFrame([]) };
    },
  });
}

/** Creates a document, unless its owner has too many. It is safe to repeat. */
export async function createDocument(
  { documents, libraries }: Handles,
  { id, owner, title }: { id: string; owner: string; title: string },
): Promise<void> {
  await libraries.get(owner).ask.reserve(id);
  await withHeaders(documents.get(id), { subject: owner }).ask.create(title);
}

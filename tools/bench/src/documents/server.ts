// One server process: a node of the collaborative editor, or Hocuspocus. Neither checks a token.
import { serve as serveRequests } from '../child.ts';
import { memoryBytes } from '../memory.ts';
import { pollUntil } from '../poll.ts';
import { loadHocuspocus } from './hocuspocus.ts';

export type ServerRequest =
  | { readonly kind: 'startNode'; readonly env: Readonly<Record<string, string>> }
  | { readonly kind: 'startHocuspocus'; readonly port: number; readonly dir: string }
  | { readonly kind: 'create'; readonly ids: readonly string[] }
  | { readonly kind: 'memory' | 'stop' };

export interface Memory {
  readonly liveBytes: number;
  readonly residentBytes: number;
}

/** Hocuspocus creates a document when it is first opened. */
let create = async (_id: string): Promise<void> => {};

async function startNode(env: object): Promise<void> {
  Object.assign(process.env, env);
  const { silentLogger, withHeaders } = await import('@actor/core');
  const { serve } = await import('@actor/serve');
  const { raftBackend } = await import('@actor/serve/raft');
  const { app, createSocketServer } = await import('example-documents/dist/server/app.js');
  const user = { subject: 'ada' };
  const { handles, cluster } = await serve(app, {
    name: 'bench',
    backend: raftBackend(),
    gateway: (hosted) => createSocketServer(hosted, () => user),
    config: { logger: silentLogger },
  });
  await pollUntil('the node to be ready', () => cluster.health().ready);
  create = (id) => withHeaders(handles.documents.get(id), user).ask.create(id, { timeoutMs: 60_000 });
}

async function startHocuspocus(port: number, dir: string): Promise<void> {
  const { Server } = loadHocuspocus('@hocuspocus/server');
  const { SQLite } = loadHocuspocus('@hocuspocus/extension-sqlite');
  const extensions = [new SQLite({ database: `${dir}/documents.sqlite` })];
  await new Server({ address: '127.0.0.1', port, quiet: true, extensions }).listen();
}

// The table must be the only output.
console.log = () => {};

serveRequests<ServerRequest, Memory | undefined>(async (request) => {
  if (request.kind === 'startNode') await startNode(request.env);
  if (request.kind === 'startHocuspocus') await startHocuspocus(request.port, request.dir);
  if (request.kind === 'create') await Promise.all(request.ids.map(create));
  return request.kind === 'memory'
    ? { liveBytes: memoryBytes(), residentBytes: process.memoryUsage.rss() }
    : undefined;
});

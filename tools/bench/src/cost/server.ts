// The entry point of a server's process in the cost benchmark: one of our nodes, or Restate's handlers with its three
// servers as children. It answers each request with the bytes that it has logged.
import { borrowPackages } from '../borrowed-packages.ts';
import { serve } from '../child.ts';
import type { DatabaseServer } from '../workflow/costs.ts';

interface Options {
  readonly kind: 'raft' | 'postgres' | 'restate';
  readonly connectionString: string | undefined;
  readonly self: number;
  readonly dir: string;
  readonly clusterPorts: readonly number[];
  readonly webPorts: readonly number[];
}

export type ServerRequest =
  | { readonly kind: 'start'; readonly options: Options }
  | { readonly kind: 'walBytes' | 'stop' };

async function start({ kind, webPorts, ...options }: Options): Promise<DatabaseServer> {
  const { self, dir, clusterPorts } = options;
  if (kind === 'restate')
    return (await import('./restate.ts')).startRestateCluster(dir, clusterPorts, webPorts);
  return (await import('./ours.ts')).startWebNode({ ...options, kind }, webPorts[self] ?? 0);
}

borrowPackages();
let server: DatabaseServer | undefined;
serve<ServerRequest, number>(async (request) => {
  if (request.kind === 'start') server = await start(request.options);
  if (request.kind === 'stop') await server?.stop();
  return (await server?.walBytes()) ?? 0;
});

// The entry point of a server's process in the cost benchmark: one of our nodes, or Restate's handlers with its three
// servers as children. It answers each request with the bytes that it has logged.
import { borrowPackages } from '../borrowed-packages.ts';
import { serve } from '../child.ts';
import type { DatabaseServer } from '../workflow/costs.ts';

interface Options {
  readonly isRestate: boolean;
  readonly self: number;
  readonly dir: string;
  readonly clusterPorts: readonly number[];
  readonly webPorts: readonly number[];
}

export type ServerRequest =
  | { readonly kind: 'start'; readonly options: Options }
  | { readonly kind: 'walBytes' | 'stop' };

async function start({ isRestate, self, dir, clusterPorts, webPorts }: Options): Promise<DatabaseServer> {
  if (isRestate) return (await import('./restate.ts')).startRestateCluster(dir, clusterPorts, webPorts);
  const options = { kind: 'raft', self, dir, clusterPorts, connectionString: undefined } as const;
  return (await import('./ours.ts')).startWebNode(options, webPorts[self] ?? 0);
}

borrowPackages();
let server: DatabaseServer | undefined;
serve<ServerRequest, number>(async (request) => {
  if (request.kind === 'start') server = await start(request.options);
  if (request.kind === 'stop') await server?.stop();
  return (await server?.walBytes()) ?? 0;
});

// The entry point of a server's process in the request benchmark.
import { borrowPackages } from '../borrowed-packages.ts';
import { serve } from '../child.ts';
import type { CartServer, Counts, ServerOptions, Usage } from './contender.ts';

export type ServerRequest =
  | { readonly kind: 'start'; readonly options: ServerOptions }
  | { readonly kind: 'status' | 'usage' | 'stored' | 'shutDown' | 'stop' };

export type ServerResponse = Partial<
  Counts & Usage & { readonly isSettled: boolean; readonly stored: number | undefined }
>;

// A process loads only its own contender.
async function start(options: ServerOptions): Promise<CartServer> {
  if (options.kind === 'fastify') return (await import('./fastify.ts')).startFastify(options);
  if (options.kind === 'workerd') return (await import('./peers/workerd.ts')).startWorkerd(options);
  if (options.kind === 'restate') return (await import('./peers/restate.ts')).startRestate(options);
  return (await import('./ours.ts')).startNode(options);
}

function readUsage(): Usage {
  const { userCPUTime, systemCPUTime, voluntaryContextSwitches } = process.resourceUsage();
  return { processorMs: (userCPUTime + systemCPUTime) / 1_000, wakeUps: voluntaryContextSwitches };
}

borrowPackages();
let server: CartServer | undefined;

serve<ServerRequest, ServerResponse>(async (request) => {
  if (request.kind === 'stop') return {};
  if (request.kind === 'usage') return readUsage();
  if (request.kind === 'start') server = await start(request.options);
  if (server === undefined) throw new Error('The server is not started.');
  if (request.kind === 'stored') return { stored: await server.storedChanges?.() };
  if (request.kind === 'shutDown') await server.shutDown();
  return request.kind === 'status' ? { ...server.counts(), isSettled: server.isSettled() } : {};
});

// The entry point of a server's process in the request benchmark.
import { serve } from '../child.ts';
import type { CartServer, Counts, ServerOptions } from './contender.ts';

export type ServerRequest =
  | { readonly kind: 'start'; readonly options: ServerOptions }
  | { readonly kind: 'status' | 'stored' | 'stop' };

export type ServerResponse = Partial<Counts & { readonly isSettled: boolean; readonly stored: number }>;

// A process loads only its own contender.
const start = async (options: ServerOptions): Promise<CartServer> =>
  options.kind === 'fastify'
    ? (await import('./fastify.ts')).startFastify(options)
    : (await import('./ours.ts')).startNode(options);

let server: CartServer | undefined;

serve<ServerRequest, ServerResponse>(async (request) => {
  if (request.kind === 'stop') return {};
  if (request.kind === 'start') server = await start(request.options);
  if (server === undefined) throw new Error('The server is not started.');
  if (request.kind === 'stored') return { stored: await server.storedChanges() };
  return { ...server.counts(), isSettled: server.isSettled() };
});

// The entry point. `serve` reads the settings, starts the node and its servers, and shuts them down on a signal.

import { serve } from '@actor/serve'; // first, so that all other modules see the variables in .env
import { errorResponse } from '@actor/serve/errors';
import { raftBackend } from '@actor/serve/raft'; // #if !postgres
import { getRequestListener } from '@hono/node-server';
import { HTTPException } from 'hono/http-exception';
import { app } from './app.ts';
import { backend, createTables } from './database.ts'; // #if postgres
import { createGateway } from './gateway.ts';
import { pages } from './pages.ts'; // #if web
import { routes } from './routes.ts';

await createTables(); // #if postgres
await serve(app, {
  name: '__name__', // the stored data belongs to this name, so don't change it
  // #if postgres
  backend,
  deps: { db: backend.db },
  // #else
  backend: raftBackend(),
  // #end
  gateway: createGateway,
  routes(handles) {
    const http = routes(handles);
    http.route('/', pages); // #if web
    http.onError((error) => (error instanceof HTTPException ? error.getResponse() : errorResponse(error)));
    return getRequestListener(http.fetch);
  },
});

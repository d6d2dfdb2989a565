// The entry point. `serve` reads the settings, starts the node and its servers, and shuts them down on a signal.

import { serve } from '@actor/serve'; // first, so that all other modules see the variables in .env
import { errorResponse } from '@actor/serve/errors';
import { getRequestListener } from '@hono/node-server';
import { app } from './app.ts';
import { backend, createTables } from './database.ts';
import { createGateway } from './gateway.ts';
import { pages } from './pages.ts'; // #if web
import { payments } from './payments.ts'; // #if workflow
import { routes } from './routes.ts';

await createTables();
await serve(app, {
  name: '__name__', // the stored data belongs to this name, so don't change it
  backend,
  // #if workflow
  deps: { db: backend.db, payments },
  // #else
  deps: { db: backend.db },
  // #end
  gateway: createGateway,
  // #if web
  routes: (handles) => getRequestListener(routes(handles).route('/', pages).onError(errorResponse).fetch),
  // #else
  routes: (handles) => getRequestListener(routes(handles).onError(errorResponse).fetch),
  // #end
});

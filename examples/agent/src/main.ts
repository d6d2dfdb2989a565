// The entry point of `npm run agent`: a node that also serves the page.

import { type Listener, serve } from '@actor/serve';
import { raftBackend } from '@actor/serve/raft';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { app, createGateway } from './app.ts';
import { mockModel } from './mock-model.ts';
import type { Services } from './turn.ts';

const services: Services = {
  model: mockModel(() => pause(50)),
  runTool({ toolName, key }) {
    console.log(`Running the tool ${toolName} with the key ${key}`);
    return pause(500, 'succeeded');
  },
};

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const html = readFileSync(pathOf('../public/index.html'));
const { output } = await build({ input: pathOf('page.js'), write: false, output: { minify: true } });
const site: Listener = ({ url }, response) => {
  if (url === '/page.js') response.setHeader('content-type', 'text/javascript').end(output[0].code);
  else response.setHeader('content-type', 'text/html').end(html);
};

await serve(app, {
  name: 'agent',
  backend: raftBackend(),
  deps: services,
  gateway: createGateway,
  routes: () => site,
});

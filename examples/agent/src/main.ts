// The entry point of `npm run agent`: a node that also serves the page.

import { mcpHandler } from '@actor/ai/mcp';
import { type Listener, serve } from '@actor/serve';
import { raftBackend } from '@actor/serve/raft';
import { openai } from '@ai-sdk/openai';
import { readFileSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { app } from './app.ts';
import { mockModel } from './mock-model.ts';
import type { Services } from './support.ts';

const { OPENAI_API_KEY, MODEL = 'gpt-5-mini' } = process.env;
const services: Services = {
  model: OPENAI_API_KEY ? openai.chat(MODEL) : mockModel(() => pause(50)),
  callService(name, _input, key) {
    console.log(`Running the tool ${name} with the key ${key}`);
    return pause(500, 'succeeded');
  },
};

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const html = readFileSync(pathOf('../public/index.html'));
const { output } = await build({
  input: pathOf('page.js'),
  write: false,
  checks: { moduleLevelDirective: false },
  output: { minify: true },
});
const site: Listener = ({ url }, response) => {
  if (url === '/page.js') response.setHeader('content-type', 'text/javascript').end(output[0].code);
  else response.setHeader('content-type', 'text/html').end(html);
};

await serve(app, {
  name: 'agent',
  backend: raftBackend(),
  deps: services,
  gateway: ({ web }) => web,
  routes({ web }) {
    const mcp = mcpHandler(web);
    return (request, response) => (request.url === '/mcp' ? mcp : site)(request, response);
  },
});

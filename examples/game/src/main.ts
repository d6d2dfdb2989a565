// The entry point of `npm run game`: a node that also serves the page.

import { serve } from '@actor/serve';
import { raftBackend } from '@actor/serve/raft';
import { readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';
import { app } from './app.ts';

const { MATCH_SECONDS = '60' } = process.env;
if (!/^[1-9]\d{0,4}$/.test(MATCH_SECONDS))
  throw new Error(`MATCH_SECONDS must be an integer from 1 to 99999, but is "${MATCH_SECONDS}".`);

const pathOf = (path: string) => fileURLToPath(new URL(path, import.meta.url));
const html = readFileSync(pathOf('../public/index.html'));
const { output } = await build({ input: pathOf('page.js'), write: false, output: { minify: true } });

await serve(app, {
  name: 'game',
  backend: raftBackend(),
  deps: { matchMs: Number(MATCH_SECONDS) * 1_000 },
  gateway: ({ web }) => web,
  routes: () => (request, response) => {
    if (request.url === '/page.js') response.setHeader('content-type', 'text/javascript').end(output[0].code);
    else response.setHeader('content-type', 'text/html').end(html);
  },
});

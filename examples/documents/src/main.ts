// The entry point of `npm run documents`. It starts three nodes with the chat example's supervisor and load balancer.
// No other file imports from outside this example, so a copy of it deletes this one and starts `server/node.ts`.

import { runDemo } from 'example-chat/dist/demo/run.js';

await runDemo({
  name: 'editor',
  node: new URL('./server/node.js', import.meta.url),
  page: new URL('./page/main.js', import.meta.url),
});

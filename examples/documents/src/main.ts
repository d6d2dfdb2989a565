// The entry point of `npm run documents`. It shares the chat's load balancer and process supervisor.

import { runDemo } from 'example-chat/dist/demo/run.js';

await runDemo({
  name: 'editor',
  node: new URL('./server/node.js', import.meta.url),
  page: new URL('./page/main.js', import.meta.url),
});

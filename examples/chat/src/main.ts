// The entry point of `npm run chat`.

import { runDemo } from './demo/run.ts';

await runDemo({
  name: 'chat',
  node: new URL('./server/node.js', import.meta.url),
  page: new URL('./page/main.js', import.meta.url),
});

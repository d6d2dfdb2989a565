// Builds the documentation site into `dist/site`, and fails if it has a dead link. With `--serve`, then
// serves the site on this machine. `.vitepress/config.ts` has the steps of the build.
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { preview } from 'vite';
import { build } from 'vitepress';

const { values } = parseArgs({ options: { serve: { type: 'boolean' } } });
const root = fileURLToPath(new URL('.', import.meta.url));

await build(root);
if (values.serve) {
  const server = await preview({ root, configFile: false, appType: 'mpa', build: { outDir: 'dist/site' } });
  server.printUrls();
}

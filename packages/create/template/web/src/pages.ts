// Serves the web page. In development there is no build output, so each request bundles the page's script.

import { serveStatic } from '@hono/node-server/serve-static';
import { type Handler, Hono } from 'hono';

const bundleScript: Handler = async (c) => {
  const { build } = await import('esbuild');
  const bundle = await build({ entryPoints: ['src/page.ts'], bundle: true, format: 'esm', write: false });
  return c.body(bundle.outputFiles[0].text, 200, { 'content-type': 'text/javascript' });
};
const script = import.meta.url.endsWith('.ts') ? bundleScript : serveStatic({ root: 'dist/public' });
export const pages = new Hono().use(serveStatic({ root: 'public' })).get('/page.js', script);

// Runs `actor-ops` against the node on this machine, with the app's admin port and admin token.
// This file is JavaScript, so that it runs both before the first build and without development dependencies.

import { existsSync } from 'node:fs';
import manifest from '@actor/ops/package.json' with { type: 'json' };

if (existsSync(new URL('dist/env.js', import.meta.url))) await import('./dist/env.js');
else await import('tsx').then(() => import('./src/env.ts'));

// `npm run` keeps options for itself, so `npm run ops import FILE --dry-run` would really import the file.
const lost = ['dry_run', 'type', 'id', 'url'].find((name) => process.env[`npm_config_${name}`]);
if (lost) {
  console.error(`npm did not pass on --${lost.replace('_', '-')}. Run the command with "node ops.js".`);
  process.exit(2);
}

const { ADMIN_PORT, ADMIN_TOKEN } = process.env;
process.env.ACTOR_OPS_COMMAND = 'node ops.js';
process.env.ACTOR_OPS_URL ||= `http://127.0.0.1:${ADMIN_PORT || 9464}`;
process.env.ACTOR_OPS_TOKEN ||= ADMIN_TOKEN || '';
await import(new URL(manifest.bin['actor-ops'], import.meta.resolve('@actor/ops/package.json')).href);

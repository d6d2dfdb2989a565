// Builds the console's browser script. Only the repository runs this code: packing replaces the module with one
// that returns the finished script (`tools/release/formats.mjs`). No bundle is stored in between, so none is stale.

import { fileURLToPath } from 'node:url';
import type * as Rolldown from 'rolldown';

/** Returns `client.ts` and its imports as one minified script. */
export async function loadScript(): Promise<string> {
  // The specifier is computed, so that a bundle of the workspace's packages doesn't include the bundler.
  const bundler = 'rolldown';
  const { build } = (await import(bundler)) as typeof Rolldown;
  const { output } = await build({
    // Without an extension, the path is right both in the sources and in the compiler's output.
    input: fileURLToPath(new URL('client', import.meta.url)),
    platform: 'browser',
    tsconfig: false,
    write: false,
    output: { format: 'es', minify: true, comments: false },
  });
  return output[0].code;
}

// Bundles the built packages once for each run. A node loads the bundle in a third of the time, and a build during
// the run doesn't change the code under test.
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

export async function bundleCurrentPackages(file: string): Promise<void> {
  await build({
    input: fileURLToPath(new URL('../node/current-packages.js', import.meta.url)),
    platform: 'node',
    external: ['pg-native'],
    treeshake: false,
    output: { file, format: 'esm', codeSplitting: false },
  });
}

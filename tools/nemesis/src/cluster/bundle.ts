// Bundles the built packages once for each run. A node loads the bundle in a third of the time, and a build during
// the run doesn't change the code under test.
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const lmdbUrl = new URL('../node_modules/lmdb/node-index.js', import.meta.resolve('@actor/storage-lmdb'))
  .href;

export async function bundleCurrentPackages(file: string): Promise<void> {
  await build({
    input: fileURLToPath(new URL('../node/current-packages.js', import.meta.url)),
    platform: 'node',
    external: ['pg-native'],
    // The bundle is outside the repository, where the name of this native module would not resolve.
    plugins: [{ name: 'lmdb', resolveId: (id) => (id === 'lmdb' ? { id: lmdbUrl, external: true } : null) }],
    treeshake: false,
    output: { file, format: 'esm', codeSplitting: false },
  });
}

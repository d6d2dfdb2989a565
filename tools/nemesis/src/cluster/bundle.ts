// Bundles the built packages once for each run. A node loads the bundle in a third of the time, and a build during
// the run doesn't change the code under test.
import { fileURLToPath } from 'node:url';
import { build } from 'rolldown';

const lmdbUrl = new URL('../node_modules/lmdb/node-index.js', import.meta.resolve('@actor/storage-lmdb'))
  .href;

export const bundleCurrentPackages = (file: string): Promise<void> =>
  bundle(fileURLToPath(new URL('../node/current-packages.js', import.meta.url)), file);

export async function bundle(input: string, file: string): Promise<void> {
  await build({
    input,
    platform: 'node',
    external: ['pg-native'],
    resolve: { modules: ['node_modules', fileURLToPath(new URL('../../node_modules', import.meta.url))] },
    // The bundle is outside the repository, where the name of this native module would not resolve.
    plugins: [{ name: 'lmdb', resolveId: (id) => (id === 'lmdb' ? { id: lmdbUrl, external: true } : null) }],
    treeshake: false,
    output: { file, format: 'esm', codeSplitting: false },
  });
}

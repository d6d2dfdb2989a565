// Node.js 20 can't run TypeScript, so a program is bundled first. The bundle imports the built packages.
import { pathToFileURL } from 'node:url';
import { build } from 'rolldown';

/** Each module keeps the URL of its source file. */
const keepUrls = {
  name: 'keep-urls',
  transform: (code, id) => code.replaceAll('import.meta.url', JSON.stringify(pathToFileURL(id).href)),
};

/**
 * @param {string} input - the path of the program
 * @param {string} file - the path of the bundle, from which the packages must resolve
 */
export async function bundle(input, file) {
  await build({
    input,
    platform: 'node',
    external: [/^@actor\//, /^ai($|\/)/, 'zod'],
    plugins: [keepUrls],
    // Node.js 20 can't parse `await using`.
    transform: { target: 'node20' },
    output: { file },
  });
}

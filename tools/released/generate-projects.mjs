// Runs the checkout's `@actor/create` for every combination of its features, for the fixture `projects.json.br`.
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { build } from 'rolldown';

const packages = fileURLToPath(new URL('../../packages', import.meta.url));

/** Bundles a module of the generator, because the checkout may not be built. The module still finds its template. */
async function importSource(name, scratch) {
  const [input, file] = [join(packages, `create/src/${name}.ts`), join(scratch, `${name}.mjs`)];
  const define = { 'import.meta.url': JSON.stringify(pathToFileURL(input).href) };
  await build({ input, platform: 'node', transform: { define }, output: { file } });
  return import(pathToFileURL(file).href);
}

function readProject(folder) {
  const paths = readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith('.tgz'))
    .map((entry) => join(entry.parentPath, entry.name));
  return Object.fromEntries(
    paths.toSorted().map((path) => [relative(folder, path), readFileSync(path, 'utf8')]),
  );
}

/**
 * Returns the files of each variant by their paths. A variant is named after its consensus and its other features, such
 * as `raft` or `postgres-web-workflow`. Its manifest names tarballs, which are left out.
 */
export async function generateProjects() {
  const scratch = mkdtempSync(join(tmpdir(), 'released-projects-'));
  try {
    const { createProject } = await importSource('create', scratch);
    const { features } = await importSource('arguments', scratch);
    for (const name of readdirSync(packages)) writeFileSync(join(scratch, `actor-${name}-0.0.0.tgz`), '');
    const variants = features.reduce((all, one) => all.flatMap((rest) => [rest, [...rest, one]]), [[]]);
    return Object.fromEntries(
      variants.map((chosen) => {
        const name = [...(chosen.includes('postgres') ? [] : ['raft']), ...chosen.toSorted()].join('-');
        const args = [`${name}/shop`, '--tarballs', scratch, ...chosen.map((feature) => `--${feature}`)];
        createProject(args, { cwd: scratch, env: {}, platform: 'linux' });
        return [name, readProject(join(scratch, name, 'shop'))];
      }),
    );
  } finally {
    rmSync(scratch, { recursive: true });
  }
}

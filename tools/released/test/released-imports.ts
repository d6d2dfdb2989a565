// Makes a program that imports the current packages run on those of the latest release.

import { latestRelease } from '../programs.mjs';

/** The code of a module that has the release's packages in the constant `bundle`. It unpacks them into its own folder. */
export const bundleLoader = `
  import { releasedPackages } from '${new URL('../programs.mjs', import.meta.url).href}';
  const bundle = await releasedPackages('${latestRelease()}', import.meta.dirname);`;

/** Makes a module take its packages from the default export of `./bundle.js`, which has the namespaces of `packages.mjs`. */
export function withBundledImports(code: string): string {
  const namespaceOf = (path: string) =>
    path.replaceAll(/[/-](\w)/g, (_, letter: string) => letter.toUpperCase());
  const body = code.replaceAll(
    /import (\{[^}]*\}) from ['"]@actor\/(.+?)['"]/g,
    (_, names: string, path: string) =>
      `const ${names.replaceAll(' as ', ': ')} = bundle.${namespaceOf(path)}`,
  );
  return `import bundle from './bundle.js';\n${body}`;
}

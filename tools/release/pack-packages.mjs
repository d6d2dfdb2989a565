import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const root = fileURLToPath(new URL('../..', import.meta.url));

/**
 * Packs all built packages into a folder, as they would be published. Only pnpm applies `publishConfig.exports`.
 * @param {string} folder
 */
export function packPackages(folder) {
  const args = ['-r', '--filter', './packages/*', 'pack', '--pack-destination', folder];
  execFileSync(join(root, 'node_modules/.bin/pnpm'), args, { cwd: root, encoding: 'utf8', timeout: 900_000 });
}

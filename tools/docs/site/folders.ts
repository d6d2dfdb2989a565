// The folders that the build of the site writes to.
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../../workspace.ts';

/** The copy of the Markdown pages that VitePress reads. */
export const pagesFolder: string = join(root, 'tools/docs/dist/pages');
/** The finished site. */
export const siteFolder: string = join(root, 'tools/docs/dist/site');

/** Writes a file, and creates its folder if necessary. */
export function writeFile(folder: string, path: string, content: string | Uint8Array): void {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), content);
}

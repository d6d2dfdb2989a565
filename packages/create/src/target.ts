// Resolves the directory and the name of the new project. A directory that already contains files is
// rejected.

import { existsSync, readdirSync } from 'node:fs';
import { basename, delimiter, resolve, sep } from 'node:path';
import { withFileErrors, UserError } from './user-error.ts';

export interface ProjectTarget {
  readonly folder: string;
  /** The cluster name, such as `my-shop`. */
  readonly name: string;
  /** The package name, with its scope if the user gave one, such as `@acme/my-shop`. */
  readonly packageName: string;
}

/** Matches the files that Git, an editor or the operating system leave in an otherwise empty directory. */
const ignorableFilePattern =
  /^(\.git|\.gitattributes|\.DS_Store|Thumbs\.db|lost\+found|\.idea|\.vscode|LICEN[CS]E(\.\w+)?)$/;
/**
 * The maximum length of a project name. It is short enough that the name, and the container names that Docker
 * derives from it, fit in a DNS label.
 */
const nameMaxLength = 50;

/**
 * Resolves the target argument to a directory and a project name.
 * @throws {@link UserError} if the directory is not empty, or its path contains an unsupported character.
 */
export function resolveTarget(target: string, cwd: string): ProjectTarget {
  const [, scope, path = target] = /^@([^/\\]+)\/([^/\\]+)\/?$/.exec(target) ?? [];
  const folder = resolve(cwd, path);
  // Reject characters that break the generated project. The PATH delimiter (`:` or `;`) would split the PATH
  // of npm scripts. Node can't import a path with a backslash, and tsx can't import one with a question mark.
  const unsupportedChar = [delimiter, '\\', '?'].find((char) => char !== sep && folder.includes(char));
  if (unsupportedChar !== undefined)
    throw new UserError(
      `The application can't run in ${folder}, because the path contains "${unsupportedChar}". Choose another directory.`,
    );
  const name = slugify(basename(folder)) || 'app';
  const entries = withFileErrors(`Can't use ${folder}`, () =>
    existsSync(folder) ? readdirSync(folder) : [],
  );
  const conflicts = entries.filter((entry) => !ignorableFilePattern.test(entry));
  if (conflicts.length > 0) {
    const examples = conflicts.slice(0, 3).join(', ') + (conflicts.length > 3 ? ', …' : '');
    throw new UserError(`${folder} is not empty: it contains ${examples}. Choose a new or empty directory.`);
  }
  const scopeSlug = slugify(scope ?? '');
  return { folder, name, packageName: scopeSlug === '' ? name : `@${scopeSlug}/${name}` };
}

/**
 * Converts a name to a slug: `Müller's Shop` becomes `muller-s-shop`. Returns an empty string if the name has
 * no Latin letters or digits.
 */
const slugify = (text: string): string =>
  text
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, nameMaxLength)
    .replaceAll(/^-|-$/g, '');

// Where the program goes, and what it is called. Nothing that is there already is overwritten.

import { existsSync, readdirSync } from 'node:fs';
import { basename, delimiter, resolve, sep } from 'node:path';
import { attempt, Mistake } from './mistake.ts';

export interface Place {
  readonly folder: string;
  /** Of the cluster: `my-shop`. */
  readonly name: string;
  /** With the scope, if the user gave one: `@acme/my-shop`. */
  readonly packageName: string;
}

/** What a new repository or an editor leaves in a folder that its user calls empty. */
const harmless = /^(\.git|\.gitattributes|\.DS_Store|Thumbs\.db|\.idea|\.vscode|LICEN[CS]E(\.\w+)?)$/;
/** Fits a label in DNS, and the names that Docker makes of it. */
const nameMaxLength = 50;

/** @throws {@link Mistake} */
export function placeOf(target: string, cwd: string): Place {
  const [, scope, path = target] = /^@([^/\\]+)\/([^/\\]+)\/?$/.exec(target) ?? [];
  const folder = resolve(cwd, path);
  // The first splits the PATH of npm's scripts. Node imports no file with a backslash in its path, and tsx none with a question mark.
  const odd = [delimiter, '\\', '?'].find((sign) => sign !== sep && folder.includes(sign));
  if (odd !== undefined)
    throw new Mistake(`The program can't run in ${folder}, because of the "${odd}". Name another folder.`);
  const name = plain(basename(folder)) || 'app';
  const found = attempt(`Can't use ${folder}`, () => (existsSync(folder) ? readdirSync(folder) : []));
  const inTheWay = found.filter((one) => !harmless.test(one));
  if (inTheWay.length > 0) {
    const some = inTheWay.slice(0, 3).join(', ') + (inTheWay.length > 3 ? ', …' : '');
    throw new Mistake(`${folder} is not empty: it has ${some}. Name a new or an empty folder.`);
  }
  const owner = plain(scope ?? '');
  return { folder, name, packageName: owner === '' ? name : `@${owner}/${name}` };
}

/** `Müller's Shop` gives `muller-s-shop`, and a text without Latin letters or digits gives nothing. */
const plain = (text: string): string =>
  text
    .normalize('NFKD')
    .replaceAll(/\p{M}/gu, '')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, nameMaxLength)
    .replaceAll(/^-|-$/g, '');

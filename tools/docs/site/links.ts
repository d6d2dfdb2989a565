// Finds the links in the built HTML, and the ones that lead nowhere. It reads the output, so that one check
// covers the manual, the API reference and the source pages.
import { readdirSync, readFileSync } from 'node:fs';
import { join, relative, sep } from 'node:path';

interface Reference {
  /** The file that contains the link. */
  readonly from: string;
  readonly to: string;
  readonly anchor: string;
}

const origin = 'http://site.invalid';

/** The files of a site with their anchors and links. Each path starts with `/`. */
export class SiteLinks {
  readonly #anchors = new Map<string, ReadonlySet<string>>();
  readonly #references: Reference[] = [];

  /** Reads the files of the folder that have not been read yet. */
  scan(folder: string): void {
    for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true })) {
      const file = join(entry.parentPath, entry.name);
      const path = `/${relative(folder, file).split(sep).join('/')}`;
      if (!entry.isFile() || this.#anchors.has(path)) continue;
      this.add(path, /\.(html|svg)$/.test(path) ? readFileSync(file, 'utf8') : '');
    }
  }

  add(path: string, html: string): void {
    this.#anchors.set(path, new Set(valuesOf(html, /<\w+(?: [^<>]*?)? id="([^"]*)"/g)));
    for (const href of new Set(valuesOf(html, /<\w+(?: [^<>]*?)? (?:href|src)="([^"]*)"/g))) {
      const url = new URL(href, origin + path);
      if (url.origin !== origin) continue;
      const to = decodeURIComponent(url.pathname).replace(/\/$/, '/index.html');
      this.#references.push({ from: path, to, anchor: decodeURIComponent(url.hash.slice(1)) });
    }
  }

  /** Returns every path that is linked to. */
  targets(): ReadonlySet<string> {
    return new Set(this.#references.map(({ to }) => to));
  }

  /** Returns a line for each link whose file or anchor doesn't exist. */
  dead(): readonly string[] {
    return this.#references
      .filter(({ to, anchor }) =>
        anchor === '' ? !this.#anchors.has(to) : !this.#anchors.get(to)?.has(anchor),
      )
      .map(({ from, to, anchor }) => `${from} → ${to}${anchor === '' ? '' : `#${anchor}`}`);
  }
}

const valuesOf = (html: string, pattern: RegExp): readonly string[] =>
  Array.from(html.matchAll(pattern), ([, value = '']) => value);

// Writes a page under `/source` for each file or folder of the repository that the site links to, so that the
// site needs no public repository. There are hundreds, so they are plain HTML and bypass VitePress.
import { readFileSync, statSync } from 'node:fs';
import { extname, join } from 'node:path';
import hljs from 'highlight.js';
import { exists, listFiles, read, root } from '../../workspace.ts';
import { siteFolder, writeFile } from './folders.ts';

const escape = (text: string): string => hljs.highlight(text, { language: 'plaintext' }).value;

/** Writes the source pages among the given URLs. A URL without a file stays a dead link. */
export function writeSourcePages(urls: Iterable<string>): void {
  const paths = new Set(
    [...urls].flatMap((url) => /^\/source\/(.+)\.html$/.exec(url)?.[1] ?? []).filter(exists),
  );
  for (const path of paths) {
    const files = statSync(join(root, path)).isDirectory() ? listFiles(path) : undefined;
    // The loop also visits the paths that are added here.
    for (const file of files ?? []) paths.add(file);
    const body = files === undefined ? fileView(path) : folderView(path, files);
    writeFile(siteFolder, `source/${path}.html`, page(path, body));
  }
  writeFile(siteFolder, 'source/source.css', read('tools/docs/site/source.css'));
}

function folderView(folder: string, files: readonly string[]): string {
  const items = files.map(
    (file) =>
      `<li><a href="/source/${encodeURI(file)}.html">${escape(file.slice(folder.length + 1))}</a></li>`,
  );
  return `<ul>${items.join('')}</ul>`;
}

function fileView(path: string): string {
  const extension = extname(path).slice(1);
  if (extension === 'png' || extension === 'webp')
    return `<img alt="" src="data:image/${extension};base64,${readFileSync(join(root, path), 'base64')}">`;
  const text = read(path).trimEnd();
  const { value } = hljs.highlight(text, { language: hljs.getLanguage(extension) ? extension : 'plaintext' });
  const numbers = text.split('\n').map((_, index) => `<span id="L${index + 1}">${index + 1}</span>`);
  return `<main><pre aria-hidden="true">${numbers.join('\n')}</pre><pre tabindex="0">${value}</pre></main>`;
}

const page = (path: string, body: string): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${escape(path)}</title>
<link rel="stylesheet" href="/source/source.css">
<header><a href="/docs/">Manual</a><h1>${escape(path)}</h1></header>
${body}
</html>
`;

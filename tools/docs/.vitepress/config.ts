// Builds the site: copies the pages for VitePress, and afterwards adds the API reference, the source pages and
// the files for language models. A dead link or anchor anywhere fails the build.
import { cpSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { type DefaultTheme, defineConfig } from 'vitepress';
import { json, type Manifest, packages, read, root } from '../../workspace.ts';
import { readApi } from '../site/api-reference.ts';
import { parseContents } from '../site/contents.ts';
import { pagesFolder, siteFolder, writeFile } from '../site/folders.ts';
import { SiteLinks } from '../site/links.ts';
import { writeForLanguageModels } from '../site/llms.ts';
import { markdownOptions } from '../site/markdown.ts';
import { indexed, pages, urlOf } from '../site/pages.ts';
import { writeSourcePages } from '../site/source-pages.ts';

const title = '@actor';
const contents = parseContents(read('docs/README.md'));
const api = await readApi(title);

rmSync(pagesFolder, { recursive: true, force: true });
for (const page of pages) writeFile(pagesFolder, indexed(page), read(page));
cpSync(join(root, 'docs/images'), join(pagesFolder, 'docs/images'), { recursive: true });
// This build of Mermaid is ready for browsers. Copying it is much faster than bundling the full package.
cpSync(
  createRequire(import.meta.url).resolve('@mermaid-js/tiny/dist/mermaid.tiny.js'),
  join(pagesFolder, 'public/mermaid.js'),
);

const sidebar: DefaultTheme.SidebarItem[] = [
  ...contents.map(({ title, entries }, index) => ({
    text: title,
    collapsed: index > 0,
    items: entries.map(({ title, page }) => ({ text: title.replaceAll('`', ''), link: urlOf(page) })),
  })),
  {
    text: 'Packages',
    collapsed: true,
    items: packages.map(({ manifest, path }) => ({ text: manifest.name, link: `/${path}/` })),
  },
];

/** Weights a search result by its URL. The function is sent to the browser, so it can't use other names. */
function boostDocument(url: string): number {
  if (/^\/(#|docs\/start\/)/.test(url)) return 2;
  if (url.startsWith('/docs/guides/')) return 1.5;
  if (/^\/docs\/(operations|reference)\//.test(url)) return 1;
  return url.startsWith('/docs/internals/') ? 0.2 : 0.4;
}

async function finishSite(): Promise<void> {
  const isApiValid = await api.write();
  writeForLanguageModels(title, contents);
  const links = new SiteLinks();
  links.scan(siteFolder);
  writeSourcePages(links.targets());
  links.scan(siteFolder);
  const dead = links.dead();
  for (const link of dead) console.error(`Dead link: ${link}`);
  if (!isApiValid) console.error('Fix the doc comments that TypeDoc has warned about.');
  if (dead.length > 0 || !isApiValid) process.exitCode = 1;
}

export default defineConfig({
  title,
  description: json<Manifest>('package.json').description ?? '',
  // The site has no icon, so keep browsers from requesting one.
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  srcDir: pagesFolder,
  outDir: siteFolder,
  cacheDir: 'dist/cache',
  // `finishSite` checks the links, including their anchors.
  ignoreDeadLinks: true,
  markdown: markdownOptions(api.find),
  buildEnd: finishSite,
  // The search index is one large chunk, which is loaded only for a search.
  vite: { build: { chunkSizeWarningLimit: 2_000 } },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'API', link: '/docs/reference/api.html' },
      { text: 'Upgrading', link: '/UPGRADING.html' },
      { text: 'Contributing', link: '/CONTRIBUTING.html' },
      { text: 'Security', link: '/SECURITY.html' },
    ],
    sidebar,
    outline: [2, 3],
    search: {
      provider: 'local',
      options: {
        // Highlighting is slow and doesn't change the index, so drop the language of each code block.
        _render: (source, env, md) => md.renderAsync(source.replace(/^```\w.*$/gm, '```'), env),
        detailedView: true,
        miniSearch: { searchOptions: { combineWith: 'AND', boostDocument } },
      },
    },
  },
});

// Writes the manual for language models: an index in the format of llmstxt.org, the reading path as one file,
// and the Markdown of each page beside its HTML.
import { json, type Manifest, read } from '../../workspace.ts';
import type { Entry, Section } from './contents.ts';
import { siteFolder, writeFile } from './folders.ts';
import { pages } from './pages.ts';

const readingPathFile = 'llms-start.txt';

const item = ({ title, page, summary }: Entry): string =>
  `- [${title}](/${page})${summary === '' ? '' : `: ${summary}`}`;

export function writeForLanguageModels(title: string, contents: readonly Section[]): void {
  const index = [
    `# ${title}`,
    `> ${json<Manifest>('package.json').description}`,
    `Read [the reading path](/${readingPathFile}) first. It is one file with the README and the pages under Start.`,
    // In this format, a reader that is short of context skips the section named Optional.
    ...contents.map(
      ({ title, entries }) =>
        `## ${title === 'Internals' ? 'Optional' : title}\n\n${entries.map(item).join('\n')}`,
    ),
  ];
  writeFile(siteFolder, 'llms.txt', `${index.join('\n\n')}\n`);

  const start = contents
    .flatMap(({ entries }) => entries.map(({ page }) => page))
    .filter((page) => page.startsWith('docs/start/'));
  const parts = ['README.md', ...start].map(
    (page) => `<!-- Relative links in this part start from /${page} -->\n\n${read(page)}`,
  );
  writeFile(siteFolder, readingPathFile, parts.join('\n'));

  for (const page of pages) writeFile(siteFolder, page, read(page));
}

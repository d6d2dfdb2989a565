// Reads the manual's table of contents, from which the sidebar and `llms.txt` are made.
import { posix } from 'node:path';

export interface Entry {
  readonly title: string;
  /** The path from the repository root. */
  readonly page: string;
  readonly summary: string;
}

export interface Section {
  readonly title: string;
  readonly entries: readonly Entry[];
}

/** Parses `docs/README.md`, which has `## Section` headings with lists of `- [Title](path.md): summary`. */
export function parseContents(markdown: string): readonly Section[] {
  const [, ...sections] = markdown.split(/^## /m);
  return sections
    .map((section) => ({
      title: section.slice(0, section.indexOf('\n')),
      entries: [...section.matchAll(/^(?:-|\d+\.) \[(.+?)\]\(([^)]+\.md)\):? ?(.*)$/gm)].map(
        ([, title = '', path = '', summary = '']) => ({ title, page: posix.join('docs', path), summary }),
      ),
    }))
    .filter(({ entries }) => entries.length > 0);
}

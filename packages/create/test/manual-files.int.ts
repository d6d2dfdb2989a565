import { listFiles, read } from '../../../tools/workspace.ts';

const pages = listFiles('docs').filter((path) => path.endsWith('.md'));

/** The code blocks of the manual that are files of a generated project, by path. */
export const files: ReadonlyMap<string, string> = new Map(
  pages
    .flatMap((path) => [
      ...read(path).matchAll(/^```\w+\n(?:\/\/|<!--) ((?:src|public)\/\S+).*\n([^]*?)^```$/gm),
    ])
    .map(([, name = '', code = '']) => [name, code]),
);

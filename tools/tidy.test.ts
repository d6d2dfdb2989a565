// Style as a test: what neither the compiler nor the linter can see.
import { describe, expect, test } from 'vitest';
import { ActorError, actorErrorCodes } from '../packages/core/src/errors.ts';
import { exists, packages, read, sources, written } from './workspace.ts';

const all = written();
const textual = all.filter((path) => /\.(ts|mjs|js|json|md|ya?ml|txt|sh)$|rc$|\.ci\/run$/.test(path));
const scripts = all.filter((path) => /\.(ts|mjs)$/.test(path));
const tests = scripts.filter((path) => path.includes('.test.'));
const documents = all.filter((path) => path.endsWith('.md'));
// These name what they forbid.
const exempt = ['tools/tidy.test.ts', 'tools/lint.test.ts'];

const linesByPath = new Map<string, readonly string[]>();
function linesOf(path: string): readonly string[] {
  const lines = linesByPath.get(path) ?? read(path).split('\n');
  linesByPath.set(path, lines);
  return lines;
}

/** Every line that matches, as `path:line text`: an empty list is a pass, and a failure reads like a compiler's. */
const matches = (paths: readonly string[], pattern: RegExp): readonly string[] =>
  paths
    .filter((path) => !exempt.includes(path))
    .flatMap((path) =>
      linesOf(path)
        .map((line, index) => (pattern.test(line) ? `${path}:${index + 1} ${line.trim()}` : undefined))
        .filter((match) => match !== undefined),
    );

describe('names', () => {
  test('a file is a noun of the field, never a drawer', () => {
    const drawers =
      /(^|\/)(utils?|helpers?|common|types|constants|misc|shared|lib|internal)(\.[a-z.]+)?(\/|$)/;
    expect([...sources, ...tests].filter((path) => drawers.test(path))).toEqual([]);
  });

  test('a test is a claim', () => {
    expect(matches(tests, /\b(test|it)(\.\w+)*\(\s*['"`][^'"`]*\b(should|works)\b/)).toEqual([]);
  });
});

describe('text', () => {
  test('nothing names the machine that it was written on', () => {
    expect(matches(textual, /(^|[^\w.~*-])\/(work|root|home|Users|opt|srv)\/\w/)).toEqual([]);
  });

  test('nothing names a package registry', () => {
    expect(
      matches([...textual, 'pnpm-lock.yaml'], /^\s*(@\w+:)?registry\s*=\s*http|https?:\/\/registry\./),
    ).toEqual([]);
  });

  test('a log line calls another node "peer": "node" is who writes it', () => {
    const line = /\blog(?:ger)?(?:\.\w+|\[level\])\(\s*\{([^}]*)\}/g;
    const faults = sources.flatMap((path) =>
      [...read(path).matchAll(line)].flatMap(([, fields = '']) =>
        /(?:^|,)\s*(node|nodeId|member)\s*(?=[:,]|$)/.test(fields) ? [`${path} {${fields}}`] : [],
      ),
    );
    expect(faults).toEqual([
      expect.stringMatching(/^packages\/cluster\/src\/node\/settings.ts \{ node: complete.nodeName \}$/),
    ]);
  });

  test('a to-do has an issue', () => {
    expect(matches(scripts, /\b(FIXME|XXX|HACK)\b/)).toEqual([]);
    expect(matches(scripts, /\bTODO\b(?!\(#\d+\): )/)).toEqual([]);
  });

  test('no test is left out or alone', () => {
    expect(
      matches(tests, /\b(test|it|describe)(\.\w+)*\.(only|skip|todo|fails)\b|\b[fx](it|describe)\(/),
    ).toEqual([]);
  });

  test('the compiler is never silenced, the linter only with a reason', () => {
    expect(matches(scripts, /@ts-(ignore|nocheck)\b(?! because)/)).toEqual([]);
    expect(matches(scripts, /(oxlint|eslint)-disable(?!.* -- \w+)/)).toEqual([]);
  });
});

describe('sources', () => {
  // Anything can be thrown, also what throws when it is looked at: thrown.ts of core describes it safely. The linter refuses `${error}`.
  test('what was thrown is described by messageOf(), stackOf() or errorHead()', () => {
    const thrown = '(?:error|err|cause|reason|thrown|caught|failure)';
    const unsafe = [
      `String\\(${thrown}\\)`,
      `\\b${thrown} instanceof Error\\b`,
      `\\(${thrown} as Error\\)\\.`,
    ].join('|');
    const described = sources.filter((path) => !path.startsWith('packages/core/src/testkit/'));
    expect(matches(described, new RegExp(unsafe))).toEqual([]);
  });

  // A WeakMap is none: what it holds belongs to its keys, and goes with them.
  test('no module has state of its own', () => {
    expect(matches(sources, /^(export )?(let|var)\b/)).toEqual([]);
    expect(
      matches(
        sources,
        /^(export )?const \w+\b(?!: (readonly|Readonly))[^=]*= (new (Map|Set)(<[^(]*>)?\(\)|\[\]|\{\});$/,
      ),
    ).toEqual([]);
  });

  test('a relative import names its file', () => {
    expect(matches(sources, /\b(from|import)\s*\(?'\.[^']*(?<!\.ts)'/)).toEqual([]);
  });

  test('an index exports and does nothing else', () => {
    for (const path of sources.filter((path) => path.endsWith('/index.ts'))) {
      const code = read(path).replace(/\/\*[\s\S]*?\*\/|\/\/.*/g, '');
      expect(
        code.replace(/export\s+(type\s+)?(\*(\s+as\s+\w+)?|\{[^}]*\})(\s+from\s+'[^']+')?;/g, '').trim(),
        path,
      ).toBe('');
    }
  });

  test('a file opens with what it is', () => {
    const silent = sources.filter(
      (path) => !path.endsWith('/index.ts') && !/^(#!.*\n)?(\/\/|\/\*)/.test(read(path)),
    );
    expect(silent).toEqual([]);
  });
});

describe('documents', () => {
  /** As GitHub names them in a link. */
  const headingsOf = (path: string): readonly string[] =>
    [...read(path).matchAll(/^#+ (.*)$/gm)].map(([, heading = '']) =>
      heading
        .toLowerCase()
        .replace(/[^\p{L}\p{N}\- _]/gu, '')
        .replaceAll(' ', '-'),
    );

  test('a link inside the repository leads somewhere, and so does its heading', () => {
    const broken = documents.flatMap((path) =>
      [...read(path).matchAll(/\]\((?!https?:|mailto:)([^)\s#]*)(?:#([^)\s]+))?\)/g)].flatMap(
        ([, target = '', heading]) => {
          const found = new URL(target, `file:///${path}`).pathname.slice(1);
          const page = found.endsWith('.md') ? found : `${found}/README.md`;
          const isThere = exists(found) && (heading === undefined || headingsOf(page).includes(heading));
          return isThere ? [] : [`${path} → ${target}${heading === undefined ? '' : `#${heading}`}`];
        },
      ),
    );
    expect(broken).toEqual([]);
  });

  test('the manual lists each of its pages', () => {
    const contents = read('docs/README.md');
    const pages = written('docs').map((path) => path.slice('docs/'.length));
    expect(pages.filter((page) => page !== 'README.md' && !contents.includes(`(${page})`))).toEqual([]);
  });

  test('the root README names every package', () => {
    for (const { manifest } of packages) expect(read('README.md')).toContain(manifest.name);
  });

  test.each(['core', 'cluster'])('the map of the sources shows each folder of %s', (name) => {
    const page = read('docs/reference/architecture.md');
    const [section] = page.slice(page.indexOf(`## Folders of \`@actor/${name}\``)).split('\n## ', 1);
    const folder = new RegExp(`^packages/${name}/src/(\\w+)/`);
    const folders = new Set(sources.flatMap((path) => folder.exec(path)?.[1] ?? []));
    expect(folders.size).toBeGreaterThan(0);
    for (const one of folders) expect(section).toContain(`\n| \`${one}\` `);
  });

  test('a link to a heading finds it', () => {
    // As GitHub names them. A `#` in a block of code is none.
    const headings = (path: string): readonly string[] =>
      [
        ...read(path)
          .replace(/^```[\s\S]*?^```$/gm, '')
          .matchAll(/^#+ (.*)$/gm),
      ].map(([, text = '']) =>
        text
          .toLowerCase()
          .replace(/[^\p{L}\p{N} _-]/gu, '')
          .replaceAll(' ', '-'),
      );
    const broken = documents.flatMap((path) =>
      [...read(path).matchAll(/\]\((?!https?:)([^)\s#]*)#([^)\s]+)\)/g)]
        .map(([, page = '', heading = '']) => {
          const target = page === '' ? path : new URL(page, `file:///${path}`).pathname.slice(1);
          return [target.endsWith('.md') ? target : `${target}/README.md`, heading] as const;
        })
        .filter(([target, heading]) => exists(target) && !headings(target).includes(heading))
        .map(([target, heading]) => `${path} → ${target}#${heading}`),
    );
    expect(broken).toEqual([]);
  });
});

describe('error codes', () => {
  const rows = read('docs/reference/errors.md')
    .split('\n')
    .filter((line) => line.startsWith('| `ACTOR_'))
    .map((line) => line.split('|').map((cell) => cell.trim()))
    .map(([, code = '', retryable, outcome, meaning, advice]) => ({
      code: code.replaceAll('`', ''),
      retryable,
      outcome,
      meaning,
      advice,
    }));

  test('code, table and documentation list the same ones, in the same order', () => {
    expect(rows.map(({ code }) => code)).toEqual(actorErrorCodes);
  });

  test.each(rows.map((row) => [row.code, row] as const))('%s is documented as it behaves', (_, row) => {
    const code = actorErrorCodes.find((known) => known === row.code);
    if (code === undefined)
      throw new Error(`${row.code} is in docs/reference/errors.md and not in the table`);
    const error = new ActorError(code, 'x');
    expect(row.retryable).toBe(error.retryable ? 'yes' : 'no');
    expect(row.outcome).toBe(error.outcome);
    expect(row.meaning).toMatch(/\w/);
    expect(row.advice).toMatch(/\w/);
  });

  test('each is raised somewhere', () => {
    const code = sources
      .filter((path) => path !== 'packages/core/src/errors.ts')
      .map(read)
      .join('\n');
    expect(actorErrorCodes.filter((name) => !code.includes(`'${name}'`))).toEqual([]);
  });

  test('a package README names only codes that exist', () => {
    // Beside them there are the variables of the command line.
    const known = new Set<string>(actorErrorCodes);
    for (const path of documents)
      for (const [name] of read(path).matchAll(/\bACTOR_(?!OPS_)[A-Z_]+[A-Z]\b/g))
        expect(known, path).toContain(name);
  });
});

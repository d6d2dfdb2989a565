// Tests the command's arguments and output. `programs.nightly.int.test.ts` runs the generated applications.

import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { installFromNpm } from '../../../tools/release/install-commands.mjs';
import { packages, root } from '../../../tools/workspace.ts';
import { features } from '../src/arguments.ts';
import { createProject } from '../src/create.ts';
import type { Manifest } from '../src/manifest.ts';
import { UserError } from '../src/user-error.ts';

const scratch = mkdtempSync(join(tmpdir(), 'actor-create-'));
const tarballs = join(scratch, 'tarballs');
mkdirSync(tarballs);
for (const { short } of packages)
  for (const version of ['0.9.0', '0.10.0'])
    writeFileSync(join(tarballs, `actor-${short}-${version}.tgz`), short);
afterAll(() => rmSync(scratch, { recursive: true }));

let cwd = '';
beforeEach(() => {
  cwd = join(mkdtempSync(join(scratch, 'user-')), 'Here');
  mkdirSync(cwd);
});

const platform = 'linux';
const npm = { npm_config_user_agent: 'npm/11.19.1 node/v20.20.2' };
const pnpm = { npm_config_user_agent: 'pnpm/10.34.9 npm/? node/v20.20.2' };
const runCreate = (args: readonly string[], env: NodeJS.ProcessEnv = npm): string =>
  createProject(['--tarballs', tarballs, ...args], { cwd, env, platform });
const read = (...path: readonly string[]): string => readFileSync(join(cwd, ...path), 'utf8');
const readManifest = (folder: string): Manifest => JSON.parse(read(folder, 'package.json')) as Manifest;

describe('the project name', () => {
  test.each([
    ['shop', 'shop', 'shop', 'cd shop\n'],
    ['apps/shop/', 'apps/shop', 'shop', 'cd apps/shop\n'],
    ['My Shop', 'My Shop', 'my-shop', "cd 'My Shop'\n"],
    ["Müller's Café!", "Müller's Café!", 'muller-s-cafe', `cd 'Müller'\\''s Café!'\n`],
    ['магазин', 'магазин', 'app', 'cd магазин\n'],
    ['@Acme/shop', 'shop', '@acme/shop', 'cd shop\n'],
    ['./-shop', '-shop', 'shop', 'cd ./-shop\n'],
    ['2024', '2024', '2024', 'cd 2024\n'],
    ['.', '.', 'here', 'Next steps:\n\n  npm install\n'],
  ])('the argument %s creates the directory %s and the package %s', (target, folder, name, step) => {
    expect(runCreate([target])).toContain(step);
    expect(readManifest(folder).name).toBe(name);
    expect(parse(read(folder, 'compose.yaml'))).toMatchObject({ name: name.replace('@acme/', '') });
    expect(read(folder, 'src/main.ts')).toContain(`name: '${name.replace('@acme/', '')}'`);
  });

  test('on Windows, the directory is quoted as cmd.exe expects', () => {
    const output = createProject(["Ada's Shop", '--tarballs', tarballs], {
      cwd,
      env: npm,
      platform: 'win32',
    });
    expect(output).toContain(`cd "Ada's Shop"\n`);
  });

  test('a directory that contains only .git, lost+found and a licence is accepted, and its files are kept', () => {
    for (const name of ['.git', 'lost+found']) mkdirSync(join(cwd, name));
    writeFileSync(join(cwd, 'LICENSE'), 'mine');
    runCreate(['.']);
    expect(read('LICENSE')).toBe('mine');
  });

  test('a directory that contains other files is rejected and left unchanged', () => {
    writeFileSync(join(cwd, 'README.md'), 'mine');
    expect(() => runCreate(['.'])).toThrow(`${cwd} is not empty: it contains README.md.`);
    expect([readdirSync(cwd), read('README.md')]).toEqual([['README.md'], 'mine']);
  });

  test.each(['notes', 'notes/shop'])(
    'the target directory %s is rejected if "notes" already exists as a file',
    (target) => {
      writeFileSync(join(cwd, 'notes'), '');
      expect(() => runCreate([target])).toThrow(UserError);
      expect(() => runCreate([target])).toThrow('not a directory');
    },
  );
});

test.each([
  [[], 'Missing project directory'],
  [['My', 'Shop'], 'quote it: "My Shop"'],
  [['shop', '--postgress'], 'Unknown option --postgress. The options are --postgres, '],
  [['shop', '-web'], 'Unknown option -web.'],
  [['a:b/shop'], 'the path contains ":"'],
  [['shop?'], 'the path contains "?"'],
  [['a\\b'], 'the path contains "\\"'],
  [['shop', '--web=false'], '--web does not take a value'],
  [['shop', '--tarballs'], '--tarballs needs a directory'],
  [['shop', '--tarballs', '--web'], '--tarballs needs a directory'],
  [['shop', '--tarballs', 'nowhere'], "Can't read --tarballs: ENOENT"],
  [['shop', '--tarballs', '.'], 'has no tarball of @actor/client'],
])('the arguments %j are rejected before any file is written: %s', (args, message) => {
  expect(() => runCreate(args)).toThrow(message);
  expect(readdirSync(cwd)).toEqual([]);
});

test('an unpublished version of the create command tells the user to pass --tarballs', () => {
  expect(() => createProject(['shop'], { cwd, env: npm, platform })).toThrow('again with --tarballs');
});

test('--help lists every feature flag and writes no files', () => {
  const help = runCreate(['shop', '-h']);
  for (const name of features) expect(help).toContain(`--${name}`);
  expect(readdirSync(cwd)).toEqual([]);
});

test('a flag after the "--" separator that pnpm passes through is applied', () => {
  runCreate(['shop', '--', '--web'], pnpm);
  expect(existsSync(join(cwd, 'shop/src/page.ts'))).toBe(true);
});

test('a feature flag that npm turned into an npm_config variable is applied', () => {
  runCreate(['shop'], { ...npm, npm_config_web: 'true' });
  expect(existsSync(join(cwd, 'shop/src/page.ts'))).toBe(true);
});

test('a --tarballs value that npm turned into an npm_config variable is applied', () => {
  createProject(['shop'], { cwd, platform, env: { ...npm, npm_config_tarballs: tarballs } });
  expect(existsSync(join(cwd, 'shop/tarballs'))).toBe(true);
});

test.each([
  ['postgress', ['shop'], 'Unknown option --postgress.'],
  ['workflows', ['shop'], 'Unknown option --workflows.'],
  ['tarballs', ['shop', 'actor/tarballs'], 'Put it after "--"'],
])('the flag --%s is rejected when npm has turned it into an npm_config variable', (flag, args, message) => {
  expect(() =>
    createProject(args, { cwd, platform, env: { ...npm, [`npm_config_${flag}`]: 'true' } }),
  ).toThrow(message);
});

test('the image of a Raft project stores its data in a volume, which each Compose service mounts', () => {
  runCreate(['a']);
  runCreate(['b', '--postgres']);
  const steps = /^RUN install -d .*-o node .*\/app\/data\nENV DATA_DIR=\/app\/data\n.*\nVOLUME \/app\/data$/m;
  expect(read('a/Dockerfile')).toMatch(steps);
  expect(read('a/compose.yaml').match(/volumes: \['\w+:\/app\/data'\]/g)).toHaveLength(3);
  expect(read('b/Dockerfile')).not.toMatch(/VOLUME|DATA_DIR/);
});

test('each project gets its own secrets, which are excluded from Git and the Docker image', () => {
  runCreate(['a']);
  runCreate(['b']);
  expect(read('a/.env')).toMatch(/^CLUSTER_SECRET=\w{64}$/m);
  expect(read('a/.env')).toMatch(/^ADMIN_TOKEN=\w{64}$/m);
  expect(read('a/.env')).toMatch(/^METRICS_TOKEN=\w{64}$/m);
  expect(new Set(read('a/.env').match(/\w{64}/g)).size).toBe(3);
  expect(read('a/.env')).not.toBe(read('b/.env'));
  for (const name of ['.gitignore', '.dockerignore']) expect(read('a', name)).toMatch(/^\.env$/m);
});

/** The third-party frameworks that some guides are about. An application chooses these itself. */
const frameworks = new Set([
  ...['react', 'svelte', 'vue'],
  ...['@nestjs/common', '@nestjs/core', 'express', 'fastify'],
  ...['drizzle-orm', 'kysely', 'pg'],
  ...['@actor/ai', 'ai'],
]);

/** The guides that build on a generated project. The basic API starts from an empty folder. */
const guides = readdirSync(join(root, 'docs/guides')).filter((guide) => guide !== 'basic-api.md');

/** The packages that each guide imports. */
const guideImports = guides.flatMap((guide) => {
  const text = installFromNpm(readFileSync(join(root, 'docs/guides', guide), 'utf8'));
  const installs = [...text.matchAll(/npm install ([^`\n]+)/g)].flatMap(([, names = '']) =>
    names.split(' ').map((name) => name.replace(/(?<=.)@.*/, '')),
  );
  const imports = text.matchAll(
    /(?:from |import |import\(|require\()['"](?!node:)((?:@[\w-]+\/)?\w[\w.-]*)/g,
  );
  return [...imports].map(([, name = '']) => ({ guide, name, installs }));
});

const variants = features.reduce<string[][]>(
  (all, name) => all.flatMap((flags) => [flags, [...flags, `--${name}`]]),
  [[]],
);

describe.each(variants.map((flags) => [flags]))('a project generated with %j', (flags) => {
  test('the generated files contain no template directives or placeholders', () => {
    runCreate(['.', ...flags]);
    for (const entry of readdirSync(cwd, { recursive: true, withFileTypes: true })) {
      if (!entry.isFile()) continue;
      const text = readFileSync(join(entry.parentPath, entry.name), 'utf8');
      expect(text, entry.name).not.toMatch(/#(if|else|end)\b|__\w+__|\n\n\n|pnpm/);
    }
  });

  test('the files that start and test the application have at most 40 lines, with comments and blank lines', () => {
    runCreate(['.', ...flags]);
    const application = /^(app|cart|database|gateway|order|page|payments|product|protocol|routes)\./;
    const others = readdirSync(join(cwd, 'src')).filter((name) => !application.test(name));
    const lines = others.flatMap((name) => read('src', name).trimEnd().split('\n'));
    expect(lines.length).toBeLessThanOrEqual(40);
  });

  test('the scripts use no syntax that only a POSIX shell understands', () => {
    runCreate(['.', ...flags]);
    for (const script of Object.values(readManifest('.').scripts))
      for (const command of script.split(' && ')) expect(command).toMatch(/^[a-z-]+( [\w./=@-]+)*$/);
  });

  test('the manifest lists every package that a guide imports, except frameworks that the guide installs', () => {
    runCreate(['.', ...flags]);
    const { dependencies, devDependencies } = readManifest('.');
    const missing = guideImports
      .filter(({ name }) => !(name in { ...dependencies, ...devDependencies }))
      .filter(({ name, installs }) => !(frameworks.has(name) && installs.includes(name)));
    expect(missing).toEqual([]);
    expect(guideImports.map(({ name }) => name)).toContain('@actor/workflow');
  });

  test('with --tarballs, pnpm resolves every @actor package to a local tarball', () => {
    expect(runCreate(['.', ...flags], pnpm)).toContain('pnpm install');
    const { dependencies, devDependencies } = readManifest('.');
    const actorPackages = Object.entries({ ...dependencies, ...devDependencies }).filter(([name]) =>
      name.startsWith('@actor/'),
    );
    const overrides = Object.fromEntries(actorPackages);
    expect(parse(read('pnpm-workspace.yaml'))).toMatchObject({ overrides });
    for (const [name, range] of actorPackages) {
      const { manifest, short } = packages.find((one) => one.manifest.name === name)!;
      expect(range).toBe(`file:tarballs/actor-${short}-0.10.0.tgz`);
      expect(read(range.slice('file:'.length))).toBe(short);
      for (const dependency of Object.keys({ ...manifest.dependencies, ...manifest.peerDependencies }))
        if (dependency.startsWith('@actor/') && !manifest.peerDependenciesMeta?.[dependency]?.optional)
          expect(name in dependencies ? dependencies : overrides).toHaveProperty([dependency]);
    }
  });
});

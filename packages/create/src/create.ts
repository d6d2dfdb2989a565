// The `create` command: generates the application that the arguments describe. Everything is validated before
// the first file is written.

import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { features, helpText, readArguments, type CreateOptions } from './arguments.ts';
import { buildManifest, publishedRange, findTarball } from './manifest.ts';
import { withFileErrors } from './user-error.ts';
import { type ProjectTarget, resolveTarget } from './target.ts';
import { renderTemplate } from './template.ts';

export interface Shell {
  readonly cwd: string;
  readonly env: NodeJS.ProcessEnv;
  readonly platform: NodeJS.Platform;
}

/**
 * Generates the application, and returns the message to print.
 * @throws {@link UserError} if the arguments are invalid or the files can't be written.
 */
export function createProject(args: readonly string[], shell: Shell): string {
  const options = readArguments(args, shell.env);
  if (options === undefined) return helpText;
  const project = resolveTarget(options.target, shell.cwd);
  const pnpmVersion = /^pnpm\/(\d+)/.exec(shell.env['npm_config_user_agent'] ?? '')?.[1];
  const tarballs = options.tarballs === undefined ? undefined : resolve(shell.cwd, options.tarballs);
  const files = generateFiles({ ...options, tarballs }, project, pnpmVersion);
  withFileErrors(`Can't write to ${project.folder}`, () => {
    for (const [path, content] of files) {
      mkdirSync(dirname(join(project.folder, path)), { recursive: true });
      writeFileSync(join(project.folder, path), content, {
        flag: 'wx',
        mode: path === '.env' ? 0o600 : 0o666,
      });
    }
  });

  const manager = pnpmVersion === undefined ? 'npm' : 'pnpm';
  const relativePath = relative(shell.cwd, project.folder);
  const usesPostgres = options.features.includes('postgres');
  const steps = [
    ...(relativePath === '' ? [] : [`cd ${shellQuote(relativePath.replace(/^-/, './-'), shell.platform)}`]),
    `${manager} install`,
    ...(usesPostgres ? ['docker compose up --wait db'] : []),
    `${manager} run dev`,
  ];
  const note = usesPostgres
    ? 'To use your own PostgreSQL instead of Docker, set DATABASE_URL in .env.\n'
    : '';
  return `Created ${project.packageName} in ${project.folder}. Next steps:\n\n${steps.map((step) => `  ${step}\n`).join('')}\n${note}`;
}

function generateFiles(
  options: CreateOptions,
  project: ProjectTarget,
  pnpmVersion: string | undefined,
): Map<string, string | Buffer> {
  const tarballFiles = new Map<string, Buffer>();
  const overrides: string[] = [];
  const manifest = buildManifest(project.packageName, options.features, (name) => {
    if (options.tarballs === undefined) return publishedRange(name);
    const file = findTarball(name, options.tarballs);
    tarballFiles.set(`tarballs/${file}`, readFileSync(join(options.tarballs, file)));
    overrides.push(`  '${name}': file:tarballs/${file}`);
    return `file:tarballs/${file}`;
  });
  const files = renderTemplate({
    conditions: {
      ...Object.fromEntries(features.map((name) => [name, options.features.includes(name)])),
      pnpm: pnpmVersion !== undefined,
      tarballs: options.tarballs !== undefined,
    },
    values: {
      name: project.name,
      npm: pnpmVersion === undefined ? 'npm' : 'pnpm',
      pnpmVersion: pnpmVersion ?? '',
      overrides: overrides.join('\n'),
      secret: randomBytes(32).toString('hex'),
      adminToken: randomBytes(32).toString('hex'),
      metricsToken: randomBytes(32).toString('hex'),
      password: randomBytes(16).toString('hex'),
    },
  });
  files.set('package.json', `${JSON.stringify(manifest, undefined, 2)}\n`);
  return new Map<string, string | Buffer>([...files, ...tarballFiles]);
}

/** Quotes a path for the platform's shell, if necessary. */
function shellQuote(path: string, platform: NodeJS.Platform): string {
  if (/^[\p{L}\p{N}_.@/\\-]+$/u.test(path)) return path;
  // cmd.exe has no single quotes, and a Windows path can't contain double quotes.
  return platform === 'win32' ? `"${path}"` : `'${path.replaceAll("'", "'\\''")}'`;
}

// Emulates Docker for the tests: builds the last stage of a Dockerfile as a directory, and reads the
// environment of each Compose service.

import { cpSync, mkdirSync, readFileSync, symlinkSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parse } from 'yaml';
import type { Manifest } from '../src/manifest.ts';

export type Variables = Readonly<Record<string, string>>;

export interface Image {
  readonly cwd: string;
  /** The options of `node`. */
  readonly execArgv?: readonly string[];
  /** The script that `node` runs. */
  readonly file: string;
  readonly env: Variables;
}

export interface Service {
  readonly build?: string;
  readonly environment: Variables;
  readonly healthcheck: { readonly test: readonly string[] };
}

const read = (folder: string, name: string): string => readFileSync(join(folder, name), 'utf8');
/** The image's directory stands for `/app`, and is the working directory of its processes. */
const inImage = (text: string): string => text.replaceAll('/app/', './');
export const readManifest = (folder: string): Manifest =>
  JSON.parse(read(folder, 'package.json')) as Manifest;
export const parseVariables = (text: string): Variables =>
  Object.fromEntries([...text.matchAll(/(\w+)=(\S*)/g)].map(([, name = '', value = '']) => [name, value]));

/** Returns the file that `npx @actor/serve` runs in a project or an image. */
export function commandFile(folder: string): string {
  const installed = join(folder, 'node_modules/@actor/serve');
  const { bin } = JSON.parse(read(installed, 'package.json')) as { readonly bin: { readonly actor: string } };
  return join(installed, bin.actor);
}

/** Symlinks only the named packages from a shared install into the directory's `node_modules`. */
export function linkPackages(folder: string, names: readonly string[], installed: string): void {
  for (const name of names) {
    const to = join(folder, 'node_modules', name);
    mkdirSync(dirname(to), { recursive: true });
    symlinkSync(join(installed, name), to);
  }
}

/**
 * Builds the image directory of a compiled application. Its `node_modules` contains only production
 * dependencies.
 */
export function buildImage(folder: string, installed: string): Image {
  const cwd = `${folder}-image`;
  const stage =
    read(folder, 'Dockerfile')
      .split(/^FROM /m)
      .at(-1) ?? '';
  for (const [, name = ''] of stage.matchAll(/^COPY --from=build \/app\/(\S+)/gm)) {
    if (name === 'node_modules') linkPackages(cwd, Object.keys(readManifest(folder).dependencies), installed);
    else cpSync(join(folder, name), join(cwd, name), { recursive: true });
  }
  const command = JSON.parse(/^CMD (.*)$/m.exec(stage)?.[1] ?? '') as readonly string[];
  const env = parseVariables(inImage(stage.match(/^ENV .*$/gm)?.join(' ') ?? ''));
  return { cwd, execArgv: command.slice(1, -1), file: command.at(-1) ?? '', env };
}

/** Returns the Compose services that run the application, with the values from `.env` substituted. */
export function readServices(folder: string): readonly Service[] {
  const secrets = parseVariables(read(folder, '.env'));
  // Compose substitutes variables after it has parsed the file, so an empty one remains a string.
  const substitute = (_key: unknown, value: unknown): unknown =>
    typeof value === 'string'
      ? value.replaceAll(/\$\{(\w+).*?\}/g, (_, name: string) => secrets[name] ?? '')
      : value;
  const { services } = parse(inImage(read(folder, 'compose.yaml')), substitute, { merge: true }) as {
    services: Record<string, Service>;
  };
  return Object.values(services).filter(({ build }) => build !== undefined);
}

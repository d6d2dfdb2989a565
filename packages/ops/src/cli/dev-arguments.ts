// What the user has typed behind `dev`: `--port`, and then what `node` would get: its options, the file, the arguments of the program.

import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { exitCode, Failure, mistake } from './shell.ts';

export interface DevCommand {
  readonly port: number;
  readonly program: string;
  /** Without the options of `node --watch`. */
  readonly forNode: readonly string[];
  readonly watchPaths: readonly string[];
  readonly envFiles: readonly string[];
  /** The URL of tsx, where Node can't run the program by itself. */
  readonly loader: string | undefined;
  /** False if an option opens a port or runs code before the program, or changes how packages are loaded. */
  readonly allowsStandby: boolean;
}

/** Not that of `admin()`, which the program may open too. */
const defaultPort = 9_800;
/** Node's options whose value may be the next argument, and may look like a program. */
const takesPath = /^(-r|--(require|import|(experimental-)?loader|watch-path|env-file(-if-exists)?))$/;
const actsAtOnce = /^"?(-r$|--(inspect|require|import|(experimental-)?(loader|config-file|default-config)))/;

/** @throws {@link Failure} */
export function readDevArguments(args: readonly string[], nodeOptions = ''): DevCommand {
  const [first = '', ...rest] = args;
  const all = first.startsWith('--port=') ? [...first.split('='), ...rest] : args;
  const [port, words] = all[0] === '--port' ? [all[1] ?? '', all.slice(2)] : [`${defaultPort}`, all];
  if (!/^\d+$/.test(port) || Number(port) > 65_535)
    throw mistake(`--port must be a whole number from 0 to 65535, not "${port}".`);

  const names = words.map((word, at) =>
    word.startsWith('-') || takesPath.test(words[at - 1] ?? '') ? '' : word,
  );
  const program = names.find((name) => /\.[cm]?[jt]sx?$/.test(name)) ?? names.find((name) => name !== '');
  if (program === undefined) throw mistake('Name the program: dev main.ts.');
  const options = words.slice(0, names.indexOf(program));
  const valuesOf = (name: RegExp): string[] =>
    options.flatMap((word, at) => {
      const [key = '', ...value] = word.split('=');
      return name.test(key) ? [value.length > 0 ? value.join('=') : (options[at + 1] ?? '')] : [];
    });
  return {
    port: Number(port),
    program,
    forNode: words.filter(
      (word, at) => at >= options.length || !(word.startsWith('--watch') || words[at - 1] === '--watch-path'),
    ),
    watchPaths: valuesOf(/^--watch-path$/),
    envFiles: valuesOf(/^--env-file(-if-exists)?$/),
    loader: loaderOf(program),
    allowsStandby: ![...options, ...nodeOptions.split(/\s+/)].some((word) => actsAtOnce.test(word)),
  };
}

function loaderOf(program: string): string | undefined {
  if (!/\.[cm]?tsx?$/.test(program) || Boolean(Reflect.get(process.features, 'typescript'))) return undefined;
  try {
    return pathToFileURL(createRequire(`${process.cwd()}/`).resolve('tsx')).href;
  } catch {
    const why = `Node ${process.versions.node} can't run ${program} by itself: run "npm install --save-dev tsx", or use Node 22.18 or newer.`;
    throw new Failure(why, exitCode.mistake);
  }
}

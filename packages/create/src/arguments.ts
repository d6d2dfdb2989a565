// What the user has typed, checked. A mistake is answered with what would be right.

import { parseArgs } from 'node:util';
import { Mistake } from './mistake.ts';

/** What a flag of the same name adds to the program. */
export const features = ['postgres', 'web', 'workflow'] as const;
export type Feature = (typeof features)[number];

export interface Wish {
  /** As it was typed: `shop`, `.`, `apps/My Shop`, `@acme/shop`. */
  readonly target: string;
  readonly features: readonly Feature[];
  /** The folder of packed packages to take, instead of those on npm. */
  readonly tarballs: string | undefined;
}

export const help = `Makes a small program with actors, in a new or empty folder.

  npm create @actor shop
  npm create @actor shop -- --web --postgres

  --postgres        states and a table of your own in PostgreSQL
  --web             a page that calls actors, and follows their changes
  --workflow        an order whose steps are kept, and which waits for days
  --tarballs DIR    takes the @actor packages from this folder, not from npm
`;

const flags: readonly string[] = [...features, 'tarballs', 'help'].map((name) => `--${name}`);
const unknown = (flag: string): Mistake => new Mistake(`There is no ${flag}. There are ${flags.join(', ')}.`);

/** Undefined when the user asks for help. @throws {@link Mistake} */
export function readArguments(args: readonly string[], env: NodeJS.ProcessEnv): Wish | undefined {
  // npm takes this separator away, and pnpm passes it on.
  const typed = args.filter((arg) => arg !== '--');
  const { values, positionals, tokens } = parseArgs({
    args: typed,
    options: { tarballs: { type: 'string' }, help: { type: 'boolean', short: 'h' } },
    strict: false,
    tokens: true,
  });
  if (values.help === true) return undefined;
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const { name, rawName, value } = token;
    if (!flags.includes(rawName)) throw unknown(typed[token.index]?.split('=')[0] ?? rawName);
    if (name !== 'tarballs' && value !== undefined) throw new Mistake(`${rawName} takes no value.`);
    if (name === 'tarballs' && (!value || value.startsWith('--')))
      throw new Mistake('--tarballs needs a folder: --tarballs actor/tarballs');
  }
  checkKeptByNpm(env);
  const [target = '', ...more] = positionals;
  if (target.trim() === '') throw new Mistake('Name a folder for the program: npm create @actor shop');
  if (more.length > 0)
    throw new Mistake(`Name one folder. If its name has spaces, write "${positionals.join(' ')}".`);
  return {
    target,
    // npm keeps a flag that stands before the separator, and sets a variable for it.
    features: features.filter((name) => values[name] === true || env[`npm_config_${name}`] === 'true'),
    tarballs: (values.tarballs as string | undefined) ?? env['npm_config_tarballs'],
  };
}

/** Of a flag before the separator, only a variable is left. One that begins as ours do was meant for this command. */
function checkKeptByNpm(env: NodeJS.ProcessEnv): void {
  if (env['npm_config_tarballs'] === 'true')
    throw new Mistake(
      'npm has taken --tarballs for itself. Write it behind "--": npm create @actor shop -- --tarballs DIR',
    );
  for (const key of Object.keys(env)) {
    const name = /^npm_config_(web[a-z]?|(?:postg|workf|tarb)[a-z]*)$/.exec(key)?.[1];
    if (name !== undefined && !flags.includes(`--${name}`)) throw unknown(`--${name}`);
  }
}

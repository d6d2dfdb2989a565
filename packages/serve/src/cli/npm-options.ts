// Refuses a command from which npm may have taken an option. `npm run` and `npm exec` keep every option before `--`
// for themselves, so `npm run ops import FILE --dry-run` would really import the file. npx and the other package
// managers pass all options on.

interface CommandTree {
  readonly options: readonly { name(): string }[];
  readonly commands: readonly CommandTree[];
}

/** npm sets these by itself or from its own configuration, so their variables prove nothing. */
const optionsOfNpm = new Set(['yes', 'key', 'before']);
/** npm expands `--token` and `--replace` to these options of its own. */
const expandedOptions = ['replace-registry-host', 'token-description'];

const listOptions = ({ options, commands }: CommandTree): string[] => [
  ...options.map((option) => option.name()).filter((name) => !optionsOfNpm.has(name)),
  ...commands.flatMap(listOptions),
];

const devOptions = ['port', 'inspect', 'inspect-brk', 'inspect-wait', 'env-file', 'import', 'watch-path'];

const advice = 'Run the command with "npx @actor/serve", or without npm as "node_modules/.bin/actor".';

/** `npm exec` looks the same as npx, and takes `--key` without a trace. A repeated call would then take effect twice. */
export const missingKeyError: string =
  'Nothing was sent. With npx, only a view can be called without --key KEY, because "npm exec" would drop that option unnoticed. ' +
  'To call without a key, run "node_modules/.bin/actor".';

/** npm keeps a user agent that it has inherited, as inside a pnpm script, but always reports its own path. */
export const isUnderNpm = (env: NodeJS.ProcessEnv): boolean =>
  env['npm_config_user_agent']?.startsWith('npm/') === true ||
  env['npm_execpath']?.endsWith('npm-cli.js') === true;

/** Returns the message with which to refuse the command, or undefined if it can run. */
export function findLostOption(
  args: readonly string[],
  env: NodeJS.ProcessEnv,
  program: CommandTree,
): string | undefined {
  if (!isUnderNpm(env)) return undefined;
  const [command] = args;
  const isForScripts = command === 'dev' || command === 'cluster';
  // npm reports an option that it has taken in the variable `npm_config_NAME`.
  const lost = (isForScripts ? devOptions : [...listOptions(program), ...expandedOptions]).find(
    (name) => env[`npm_config_${name.replaceAll('-', '_')}`],
  );
  if (lost !== undefined) return `npm did not pass on --${lost}. ${advice}`;
  if (isForScripts) return undefined;
  // npm doesn't report all the options that it takes, so a script can't tell whether it got every one.
  if (env['npm_command'] !== 'exec')
    return `An npm script can't run this command, because npm keeps options such as --key and --dry-run for itself. ${advice}`;
  return undefined;
}

// Parses and validates the command-line arguments. Each usage error shows the correct form.

import type { ConsoleEntity } from '@actor/cluster';
import { messageOf } from '@actor/core/plugin';
import { parseArgs } from 'node:util';
import { type CallCommand, readEntitiesCommand } from './call-arguments.ts';
import { listOptions, rejectUnsupportedOptions } from './list-arguments.ts';
import { type DeadLetterCommand, readDeadLetterCommand } from './outbox-arguments.ts';
import { parseSettingChanges } from './setting-arguments.ts';
import { readTransferCommand, type TransferCommand, transferOptions } from './transfer/transfer-arguments.ts';
import { findTokenProblem } from '../token.ts';
import { usageError, type Shell } from './shell.ts';
import { readWorkCommand, type WorkCommand } from './work-arguments.ts';
import { readRunCommand, type RunCommand } from './workflow-arguments.ts';

const commandNames = [
  'status',
  'top',
  'shards',
  'raft',
  'workflows',
  'entities',
  'outbox',
  'work',
  'watch',
  'leave',
  'set',
  'set-cluster',
  'upgrade',
  'backup',
  'resume',
  'export',
  'import',
] as const;
type CommandName = (typeof commandNames)[number];

export interface Command {
  readonly name: CommandName;
  /** The node that `leave` or `set` applies to. */
  readonly nodeId: string | undefined;
  /** The settings that `set` or `set-cluster` changes. */
  readonly changes?: object | undefined;
  /** The file that `backup` writes. */
  readonly file?: string | undefined;
  /** The parsed subcommand of the `workflows` command, such as `list` or `retry`. */
  readonly run?: RunCommand | undefined;
  /** The parsed subcommand of the `outbox` command. */
  readonly deadLetters?: DeadLetterCommand | undefined;
  /** The parsed subcommand of the `work` command. */
  readonly work?: WorkCommand | undefined;
  /** The operands of `entities call`. */
  readonly call?: CallCommand | undefined;
  /** The operands of `entities show`. */
  readonly entity?: ConsoleEntity | undefined;
  /** The command with which the user starts the CLI, if another program wraps it. */
  readonly wrapper?: string | undefined;
  /** The file and the options of `export` or `import`. */
  readonly transfer?: TransferCommand | undefined;
  readonly url: URL;
  readonly token: string | undefined;
  readonly isJson: boolean;
  readonly intervalMs: number;
  readonly drainMs: number;
  readonly deadlineMs: number;
}

const stringOption = { type: 'string' } as const;
const options = {
  help: { type: 'boolean', short: 'h' },
  json: { type: 'boolean' },
  url: stringOption,
  token: stringOption,
  'interval-ms': stringOption,
  'drain-ms': stringOption,
  'deadline-ms': stringOption,
  ...listOptions,
  ...transferOptions,
} as const;

const intervalMinMs = 500;

/**
 * Parses the arguments. Returns undefined if the user asked for help.
 * @throws {@link CliError} for a usage error.
 */
export function readArguments(args: readonly string[], env: Shell['env']): Command | undefined {
  const { values, positionals } = parseRawArguments(args);
  const [name, ...rest] = positionals;
  if (values.help === true || name === 'help') return undefined;
  const readDuration = (
    option: 'interval-ms' | 'drain-ms' | 'deadline-ms',
    fallback: number,
    min = 0,
  ): number => {
    const value = Number(values[option] ?? fallback);
    if (Number.isInteger(value) && value >= min && values[option] !== '') return value;
    throw usageError(`--${option} must be an integer of at least ${min}, not "${values[option]}".`);
  };
  const commandName = commandNames.find((candidate) => candidate === name);
  if (commandName === undefined)
    throw usageError(
      `${name === undefined ? 'Missing command' : `Unknown command "${name}"`}. Use one of: ${commandNames.join(', ')}, dev.`,
    );
  const run = commandName === 'workflows' && rest.length > 0 ? readRunCommand(rest, values) : undefined;
  const deadLetters =
    commandName === 'outbox' && rest.length > 0 ? readDeadLetterCommand(rest, values) : undefined;
  const entities = commandName === 'entities' ? readEntitiesCommand(rest, values) : undefined;
  const work = commandName === 'work' ? { work: readWorkCommand(rest, values) } : undefined;
  const subcommand = (run && { run }) ?? entities ?? work ?? (deadLetters && { deadLetters });
  if (subcommand === undefined) rejectUnsupportedOptions(values, commandName, ['dry-run', 'type']);
  // These are also options of `import`. A subcommand has already checked whether it supports them.
  const { 'dry-run': _, type: _type, ...otherValues } = values;
  const transfer = readTransferCommand(commandName, rest, subcommand === undefined ? values : otherValues);
  const parsed = subcommand ?? (transfer && { transfer });
  const operands = parsed === undefined ? parseOperands(commandName, rest) : { nodeId: undefined, ...parsed };
  return {
    name: commandName,
    ...operands,
    wrapper: env['ACTOR_OPS_COMMAND'],
    isJson: values.json === true,
    url: readUrl(values.url ?? (env['ACTOR_OPS_URL'] || 'http://127.0.0.1:9464')),
    token: readToken(values.token ?? (env['ACTOR_OPS_TOKEN'] || undefined)),
    intervalMs: readDuration('interval-ms', 2_000, intervalMinMs),
    drainMs: readDuration('drain-ms', 5_000),
    deadlineMs: readDuration('deadline-ms', 20_000),
  };
}

function parseOperands(
  name: CommandName,
  given: readonly string[],
): Pick<Command, 'nodeId' | 'changes' | 'file'> {
  if (name === 'backup') {
    if (given.length !== 1 || given[0] === '')
      throw usageError('Expected one file name. Usage: backup FILE.');
    return { nodeId: undefined, file: given[0] };
  }
  const [nodeId, rest] = name === 'leave' || name === 'set' ? [given[0], given.slice(1)] : [undefined, given];
  if (name === 'set' && (nodeId === undefined || nodeId.includes('=')))
    throw usageError('Missing node name. Usage: set NODE NAME=VALUE.');
  if (name === 'set' || name === 'set-cluster') return { nodeId, changes: parseSettingChanges(rest) };
  if (rest.length > 0)
    throw usageError(
      `Unexpected argument "${rest[0]}": ${name} takes ${name === 'leave' ? 'one node name' : 'no arguments'}.`,
    );
  if (name === 'leave' && nodeId === undefined) throw usageError('Missing node name. Usage: leave NODE.');
  return { nodeId };
}

function parseRawArguments(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    const negative = args.find((arg, at) => /^-\d/.test(arg) && args[at - 1]?.startsWith('--') !== true);
    if (negative !== undefined && !args.includes('--'))
      throw usageError(
        `To pass ${negative} as an argument, put the options first, and then: -- ${negative}.`,
      );
    // Keep only the first sentence of Node's message. The rest is generic advice.
    throw usageError(`${messageOf(error).split('. ')[0]?.replace(/\.$/, '')}.`);
  }
}

function readToken(given: string | undefined): string | undefined {
  const token = given?.trim();
  const problem = findTokenProblem(token ?? '');
  if (problem !== undefined) throw usageError(`The token ${problem}.`);
  return token;
}

/** Parses the URL of an endpoint. An address without a scheme, such as `node-1:9464`, is accepted too. */
function readUrl(input: string): URL {
  const full = /^\w+:\/\//.test(input) ? input : `http://${input}`;
  if (!URL.canParse(full) || !/^https?:/.test(full))
    throw usageError(`"${input}" is not a valid admin endpoint URL. Use the form http://host:9464.`);
  return new URL(full.endsWith('/') ? full : `${full}/`);
}

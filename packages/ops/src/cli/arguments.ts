// What the user has typed, checked. A mistake is answered with what would be right.

import { messageOf } from '@actor/core/plugin';
import { parseArgs } from 'node:util';
import { readChanges } from './changes.ts';
import { unsendableToken } from '../token.ts';
import { mistake, type Shell } from './shell.ts';

const names = [
  'status',
  'top',
  'shards',
  'raft',
  'workflows',
  'watch',
  'leave',
  'set',
  'set-cluster',
  'upgrade',
] as const;
type CommandName = (typeof names)[number];

export interface Command {
  readonly name: CommandName;
  /** Which one is to leave, or to change. */
  readonly nodeId: string | undefined;
  /** Of settings. */
  readonly changes?: object | undefined;
  /** Of a workflow: the run that something is to be done with. */
  readonly run?:
    | {
        readonly action: string;
        readonly kind: string;
        readonly id: string;
        readonly why?: string | undefined;
      }
    | undefined;
  readonly url: URL;
  readonly token: string | undefined;
  readonly isJson: boolean;
  readonly intervalMs: number;
  readonly drainMs: number;
  readonly deadlineMs: number;
}

const text = { type: 'string' } as const;
const options = {
  help: { type: 'boolean', short: 'h' },
  json: { type: 'boolean' },
  url: text,
  token: text,
  'interval-ms': text,
  'drain-ms': text,
  'deadline-ms': text,
} as const;

const intervalMinMs = 500;

/** Undefined when the user asks for help. @throws {@link Failure} */
export function readArguments(args: readonly string[], env: Shell['env']): Command | undefined {
  const { values, positionals } = parse(args);
  const [name, ...rest] = positionals;
  if (values.help === true || name === 'help') return undefined;
  const ms = (option: 'interval-ms' | 'drain-ms' | 'deadline-ms', otherwise: number, min = 0): number => {
    const value = Number(values[option] ?? otherwise);
    if (Number.isInteger(value) && value >= min && values[option] !== '') return value;
    throw mistake(`--${option} must be a whole number of at least ${min}, not "${values[option]}".`);
  };
  const known = names.find((one) => one === name);
  if (known === undefined)
    throw mistake(
      `${name === undefined ? 'Name a command' : `There is no command "${name}"`}: ${names.join(', ')}, dev.`,
    );
  return {
    ...{ name: known, ...operandsOf(known, rest), isJson: values.json === true },
    url: readUrl(values.url ?? (env['ACTOR_OPS_URL'] || 'http://127.0.0.1:9464')),
    token: readToken(values.token ?? (env['ACTOR_OPS_TOKEN'] || undefined)),
    intervalMs: ms('interval-ms', 2_000, intervalMinMs),
    drainMs: ms('drain-ms', 5_000),
    deadlineMs: ms('deadline-ms', 20_000),
  };
}

function operandsOf(
  name: CommandName,
  given: readonly string[],
): Pick<Command, 'nodeId' | 'changes' | 'run'> {
  if (name === 'workflows' && given.length > 0) return { nodeId: undefined, run: runOf(given) };
  const [nodeId, rest] = name === 'leave' || name === 'set' ? [given[0], given.slice(1)] : [undefined, given];
  if (name === 'set' && (nodeId === undefined || nodeId.includes('=')))
    throw mistake('Name the node that is to change: set NODE NAME=VALUE.');
  if (name === 'set' || name === 'set-cluster') return { nodeId, changes: readChanges(rest) };
  if (rest.length > 0)
    throw mistake(`"${rest[0]}" is too much: ${name} takes ${name === 'leave' ? 'one node' : 'no name'}.`);
  if (name === 'leave' && nodeId === undefined) throw mistake('Name the node that is to leave: leave NODE.');
  return { nodeId };
}

function runOf([action = '', kind, id, why, ...rest]: readonly string[]): Command['run'] {
  const fits = action === 'cancel' ? rest.length === 0 : action === 'retry' && why === undefined;
  if (fits && kind !== undefined && id !== undefined) return { action, kind, id, why };
  throw mistake('Write "workflows retry WORKFLOW ID", or "workflows cancel WORKFLOW ID [WHY]".');
}

function parse(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options, allowPositionals: true });
  } catch (error) {
    // What follows its first sentence is about arguments in general.
    throw mistake(`${messageOf(error).split('. ')[0]?.replace(/\.$/, '')}.`);
  }
}

function readToken(given: string | undefined): string | undefined {
  const token = given?.trim();
  const why = unsendableToken(token ?? '');
  if (why !== undefined) throw mistake(`The token ${why}.`);
  return token;
}

/** Also accepts an address without a scheme, such as `node-1:9464`. */
function readUrl(written: string): URL {
  const full = /^\w+:\/\//.test(written) ? written : `http://${written}`;
  if (!URL.canParse(full) || !/^https?:/.test(full))
    throw mistake(`"${written}" is no address of an admin endpoint: write http://host:9464.`);
  return new URL(full.endsWith('/') ? full : `${full}/`);
}

// Parses the operands and options of `entities` and `workflows start`.

import type { ConsoleEntity } from '@actor/cluster';
import { messageOf } from '@actor/core/plugin';
import { type OptionValues, rejectUnsupportedOptions } from './list-arguments.ts';
import { CliError, usageError } from './shell.ts';

export interface CallCommand extends ConsoleEntity {
  readonly message: string;
  readonly payload: unknown;
  readonly key: string | undefined;
}

export interface StartCommand extends ConsoleEntity {
  readonly action: 'start';
  readonly input: unknown;
  readonly label: string | undefined;
}

const keyMaxChars = 256;
const quotingAdvice = `Put the JSON in single quotes, as in '{"limit": 16}' or '"text"'.`;

/** @throws {@link CliError} for a usage error. */
export function readEntitiesCommand(
  [action, ...operands]: readonly string[],
  values: OptionValues,
): { readonly call: CallCommand } | { readonly entity: ConsoleEntity } {
  if (action === 'call') return { call: readCallCommand(operands, values) };
  const [kind, id, ...surplus] = operands;
  if (action !== 'show' || !kind || !id || surplus.length > 0)
    throw usageError('Usage: "entities show TYPE ID", or "entities call TYPE ID MESSAGE [JSON]".');
  rejectUnsupportedOptions(values, 'entities show', []);
  return { entity: { kind, id } };
}

function readCallCommand(
  [kind, id, message, json, ...surplus]: readonly string[],
  values: OptionValues,
): CallCommand {
  // An empty operand usually comes from an unset shell variable.
  if (!kind || !id || !message || surplus.length > 0)
    throw usageError(`Usage: "entities call TYPE ID MESSAGE [JSON]". ${quotingAdvice}`);
  rejectUnsupportedOptions(values, 'entities call', ['key']);
  const { key } = values;
  if (key !== undefined && (key === '' || key.length > keyMaxChars))
    throw usageError(`--key must have 1 to ${keyMaxChars} characters.`);
  return { kind, id, message, payload: parseJson(json, 'payload'), key };
}

/** @throws {@link CliError} for a usage error. */
export function readStartCommand(
  kind: string,
  [id, json, ...surplus]: readonly string[],
  values: OptionValues,
): StartCommand {
  // An id that starts like JSON means that the id was left out.
  if (!id || surplus.length > 0 || (json === undefined && /^[{["]/.test(id)))
    throw usageError(`Usage: "workflows start WORKFLOW ID [JSON]". ${quotingAdvice}`);
  rejectUnsupportedOptions(values, 'workflows start', ['label']);
  return { action: 'start', kind, id, input: parseJson(json, 'input'), label: values.label };
}

function parseJson(json: string | undefined, noun: string): unknown {
  if (json === undefined) return undefined;
  try {
    return JSON.parse(json, (_, value: unknown) => {
      if (typeof value !== 'number' || Math.abs(value) <= Number.MAX_SAFE_INTEGER) return value;
      throw usageError(
        `The ${noun} has a number that is too large to be exact. Write it as a string, or as {"$bigint": "…"}.`,
      );
    });
  } catch (error) {
    if (error instanceof CliError) throw error;
    throw usageError(`The ${noun} is not valid JSON: ${messageOf(error)}. ${quotingAdvice}`);
  }
}

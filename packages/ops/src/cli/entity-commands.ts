// Defines the `entities` commands, and the JSON argument that `workflows start` has too.

import { messageOf } from '@actor/core/plugin';
import type { Command } from 'commander';
import { callEntity } from './calls.ts';
import type { Execute } from './options.ts';
import { CliError, usageError } from './shell.ts';
import { showEntity } from './show-entity.ts';

const keyMaxChars = 256;
export const quotingAdvice = `Put the JSON in single quotes, as in '{"limit": 16}' or '"text"'.`;

export function addEntityCommands(program: Command, execute: Execute): void {
  const entities = program.command('entities').description('show or call one entity');
  entities
    .command('show <type> <id>')
    .description("show an entity's state, owner, reminders and messages")
    .action((kind: string, id: string) => execute((context) => showEntity({ kind, id }, context)));
  entities
    .command('call <type> <id> <message>')
    .argument('[json]', quotingAdvice)
    .description('send one message, and print the reply')
    .option(
      '--key <key>',
      'the key with which a call is safe to repeat (default: random; npx may require it)',
    )
    .action(
      (kind: string, id: string, message: string, json: string | undefined, { key }: { key?: string }) => {
        if (key !== undefined && key.length > keyMaxChars)
          throw usageError(`--key must have 1 to ${keyMaxChars} characters.`);
        const call = { kind, id, message, payload: parseJson(json, 'payload'), key };
        return execute((context) => callEntity(call, context));
      },
    );
}

/** @throws {@link CliError} for a usage error. */
export function parseJson(json: string | undefined, noun: string): unknown {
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

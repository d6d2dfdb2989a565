// Defines the `outbox` commands.

import type { Command } from 'commander';
import { type DeadLetterFilter, deadLettersPerPage } from './dead-letters.ts';
import {
  addBulkOptions,
  addFailureOptions,
  addPageOptions,
  type Execute,
  type FailureOptions,
  integerParser,
  type PageOptions,
  readBulkChoices,
  readFailureFilter,
  readLimit,
} from './options.ts';
import { changeDeadLetter, printDeadLetters, printOutboxOverview, retryAll } from './outbox.ts';

interface FilterOptions extends FailureOptions {
  readonly receiverType?: string;
  readonly message?: string;
}

const addFilterOptions = (command: Command): Command =>
  addFailureOptions(command)
    .option('--receiver-type <type>', 'messages to entities of this type')
    .option('--message <name>', 'messages with this name');

const readFilter = (store: string, options: FilterOptions): DeadLetterFilter => ({
  store,
  receiverType: options.receiverType,
  message: options.message,
  ...readFailureFilter(options),
});

export function addOutboxCommands(program: Command, execute: Execute): void {
  const outbox = program
    .command('outbox')
    .description('count waiting outbox messages and dead letters in each store')
    .action(() => execute(printOutboxOverview));
  addFilterOptions(addPageOptions(outbox.command('dead-letters <store>'), deadLettersPerPage))
    .description('list dead letters, oldest first')
    .option('--after <cursor>', 'continue a list', integerParser(1))
    .action((store: string, options: FilterOptions & PageOptions & { after?: number }) => {
      const filter = readFilter(store, options);
      const page = { limit: readLimit(options, deadLettersPerPage), after: options.after };
      return execute((context) => printDeadLetters(filter, page, context));
    });
  addFilterOptions(addBulkOptions(outbox.command('retry <store> [id]')))
    .description('queue a dead letter again; --all also retries the messages that wait for a retry')
    .action((store: string, messageId: string | undefined, options: FilterOptions, command: Command) => {
      const all = { ...readBulkChoices(command, messageId), filter: readFilter(store, options) };
      return execute((context) =>
        messageId === undefined
          ? retryAll(all, context)
          : changeDeadLetter('retry', { store, messageId }, context),
      );
    });
  outbox
    .command('delete <store> <id>')
    .description('delete a dead letter')
    .action((store: string, messageId: string) =>
      execute((context) => changeDeadLetter('delete', { store, messageId }, context)),
    );
}

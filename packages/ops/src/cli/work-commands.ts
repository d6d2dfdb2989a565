// Defines the `work` commands.

import { type Command, Option } from 'commander';
import { failedKinds } from '../page/failed-work.ts';
import {
  addFailureOptions,
  type BulkOptions,
  type Execute,
  type FailureOptions,
  readBulkChoices,
  readFailureFilter,
} from './options.ts';
import { usageError } from './shell.ts';
import { runWorkCommand, type WorkCommand } from './work.ts';

interface WorkOptions extends FailureOptions, BulkOptions {
  readonly failed?: true;
  readonly kind?: string;
  readonly type?: string;
  readonly user?: string;
  readonly exceptTypes?: string;
  readonly allowStepsAfterFailure?: true;
}

const addFilterOptions = (command: Command): Command =>
  addFailureOptions(command)
    .addOption(new Option('--kind <kind>', 'work of this kind').choices(failedKinds))
    .option('--type <type>', 'work of this entity type, queue or workflow')
    .option('--user <subject>', 'work with this subject');

export function addWorkCommands(program: Command, execute: Execute): void {
  const work = program
    .command('work')
    .description("list, retry or discard failed work, or erase a subject's");
  const define = (usage: string, description: string): Command =>
    work
      .command(usage)
      .description(description)
      .option('--except-types <a,b>', 'the retired entity types, which no node hosts');
  const run = (command: WorkCommand): Promise<void> => execute((context) => runWorkCommand(command, context));

  addFilterOptions(define('list [subject]', "list a subject's runs, inputs, reminders and messages"))
    .option('--failed', 'list failed reminders, dead letters, inputs and runs instead')
    .action((subject: string | undefined, options: WorkOptions) => {
      if ((subject === undefined) !== (options.failed === true))
        throw usageError('Pass either a subject or --failed.');
      const filter = Object.keys(options).find((name) => name !== 'exceptTypes');
      if (subject !== undefined && filter !== undefined) throw usageError(`--${filter} needs --failed.`);
      return run(toWorkCommand('list', options, { subject }));
    });
  define('erase <subject>', "erase a subject's work; safe to repeat")
    .option('--yes', "don't ask for a confirmation")
    .action((subject: string, options: WorkOptions) => run(toWorkCommand('erase', options, { subject })));
  const defineChange = (action: 'retry' | 'discard', description: string): Command =>
    addFilterOptions(define(`${action} [id]`, description))
      .option('--all', 'act on all that match, instead of one ID')
      .option('--yes', "don't ask for a confirmation")
      .option('--dry-run', 'only list and count the matches')
      .action((id: string | undefined, options: WorkOptions, command: Command) => {
        const choices = readBulkChoices(command, id);
        if (id?.includes('/') === false) throw usageError(`"${id}" is not an ID from "work list --failed".`);
        return run({ ...toWorkCommand(action, options, { id }), ...choices });
      });
  defineChange('retry', 'retry failed work').option(
    '--allow-steps-after-failure',
    'include runs that ran steps after their failure',
  );
  defineChange('discard', 'give up failed work; a run is cancelled');
}

const toWorkCommand = (
  action: WorkCommand['action'],
  options: WorkOptions,
  { subject, id }: { readonly subject?: string | undefined; readonly id?: string | undefined },
): WorkCommand => ({
  action,
  search: {
    subject: subject ?? options.user,
    isFailed: subject === undefined,
    type: options.type ?? id?.split('/')[0],
    exceptTypes: options.exceptTypes?.split(','),
  },
  filter: { kind: options.kind, id, ...readFailureFilter(options) },
  allowsStepsAfterFailure: options.allowStepsAfterFailure === true,
  isConfirmed: options.yes === true,
  isDryRun: false,
});

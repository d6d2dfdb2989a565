// Defines the commands that inspect or change the cluster as a whole.

import type { Command } from 'commander';
import { runBackup, runLeave, runResume, runSet, runSetCluster, runUpgrade } from './cluster-changes.ts';
import { type Execute, integerParser } from './options.ts';
import { printRaft, printShards, printStatus, runTop, runWatch } from './reports.ts';
import { parseSettingChanges } from './setting-arguments.ts';
import { usageError } from './shell.ts';

const intervalMinMs = 500;
const settingsHelp = 'NAME=VALUE. Pass secrets and certificates as files: transport.secret=@new.txt,@old.txt';

export function addReportCommands(program: Command, execute: Execute): void {
  for (const [name, description, run] of [
    ['status', 'show problems, nodes and their components; it polls twice', printStatus],
    ['top', 'show live activity (q quits)', runTop],
    ['watch', 'print a line for each new problem, resolved problem or change', runWatch],
  ] as const)
    program
      .command(name)
      .description(description)
      .option('--interval-ms <ms>', 'the polling interval', integerParser(intervalMinMs), 2_000)
      .action(({ intervalMs }: { intervalMs: number }) => execute((context) => run(intervalMs, context)));
  program
    .command('shards')
    .description('show how many shards of each entity type each node owns')
    .action(() => execute(printShards));
  program
    .command('raft')
    .description("show the Raft groups and each node's lag")
    .action(() => execute(printRaft));
}

interface Deadline {
  readonly deadlineMs: number;
}

export function addChangeCommands(program: Command, execute: Execute): void {
  const define = (usage: string, description: string, deadline = 'how long to wait for all nodes'): Command =>
    program
      .command(usage)
      .description(description)
      .option('--deadline-ms <ms>', deadline, integerParser(0), 20_000);
  define('leave <node>', 'remove a node before scaling down', 'how long leaving may take after the drain')
    .option('--drain-ms <ms>', 'how long to keep serving while not ready', integerParser(0), 5_000)
    .action((nodeId: string, times: Deadline & { drainMs: number }) =>
      execute((context) => runLeave({ nodeId, ...times }, context)),
    );
  program
    .command('set <node>')
    .argument('[settings...]', settingsHelp)
    .description('change settings of a node until its process exits')
    .action((nodeId: string, settings: string[]) => {
      if (nodeId.includes('=')) throw usageError('Missing node name. Usage: set NODE NAME=VALUE.');
      const changes = parseSettingChanges(settings);
      return execute((context) => runSet(nodeId, changes, context));
    });
  define('set-cluster', 'change leaseMs or electionTimeoutMs on all nodes')
    .argument('[settings...]', 'NAME=VALUE')
    .action((settings: string[], { deadlineMs }: Deadline) => {
      const changes = parseSettingChanges(settings);
      return execute((context) => runSetCluster(changes, deadlineMs, context));
    });
  define('upgrade', "commit this release's version (no rollback)").action(({ deadlineMs }: Deadline) =>
    execute((context) => runUpgrade(deadlineMs, context)),
  );
  define(
    'backup <file>',
    'save a backup of a running Raft cluster; needs a token with the backup permission',
    'how long the node may take to capture its state',
  ).action((file: string, { deadlineMs }: Deadline) =>
    execute((context) => runBackup(file, deadlineMs, context)),
  );
  define('resume', 'start the reminders and workflows of a paused cluster').action(
    ({ deadlineMs }: Deadline) => execute((context) => runResume(deadlineMs, context)),
  );
}

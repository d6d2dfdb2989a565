// The text of `--help`.

import { describeLauncher, type Launcher } from './launcher.ts';

const devHelp = (
  command: string,
): string => `  ${command} dev [--port 9800] FILE    run FILE with a console for each node, and restart it
                                           on changes; Node options go before FILE
`;

const helpFor = ({
  command,
  isServe,
  tokenVariable,
}: Launcher): string => `Inspect and manage a cluster through the admin endpoint of any of its nodes.

  ${command} status        show problems, nodes and their components
  ${command} top           show live activity, refreshed every two seconds (q quits)
  ${command} shards        show how many shards of each entity type each node owns
  ${command} raft          show the Raft groups and each node's lag
  ${command} watch         print a line for each new problem, resolved problem or change
  ${command} workflows     count workflow runs by state, and list the stuck ones
  ${command} workflows list WORKFLOW                list stuck runs, newest first
  ${command} workflows show WORKFLOW ID             show a run's steps, children, result or error
  ${command} workflows start WORKFLOW ID [JSON]     start a run, unless ID has one
  ${command} workflows retry WORKFLOW ID            retry a stuck run
  ${command} workflows cancel WORKFLOW ID [REASON]  cancel a run
  ${command} entities show TYPE ID                  show its state, owner, reminders and messages
  ${command} entities call TYPE ID MESSAGE [JSON]   send one message, and print the reply
  ${command} outbox        count waiting outbox messages and dead letters in each store
  ${command} outbox dead-letters STORE   list dead letters, oldest first
  ${command} outbox retry STORE ID       queue a dead letter for its receiver again
  ${command} outbox retry STORE --all    retry dead letters, and messages that wait for a retry
  ${command} outbox delete STORE ID      delete a dead letter
  ${command} work list --failed          list failed reminders, dead letters, inputs and runs
  ${command} work retry ID               retry one of them, or with --all each that matches
  ${command} work discard ID             give one up, or with --all each; a run is cancelled
  ${command} work list SUBJECT           list a subject's runs, inputs, reminders and messages
  ${command} work erase SUBJECT          erase them all; safe to repeat
  ${command} leave NODE                remove NODE from the cluster before scaling down
  ${command} set NODE NAME=VALUE…      change settings of NODE until its process exits
  ${command} set-cluster NAME=VALUE…   change leaseMs or electionTimeoutMs on all nodes
  ${command} upgrade                   commit this release's version (no rollback)
  ${command} backup FILE               save a backup of a running Raft cluster; needs a
                                           token with the backup permission
  ${command} resume                    start the reminders and workflows of a paused cluster
  ${command} export FILE               write all stored data to FILE, as JSON Lines
  ${command} import FILE               check FILE, and write it to the cluster's stores
${isServe ? '' : devHelp(command)}
Pass secrets and certificates as files: transport.secret=@new.txt,@old.txt

Options:

  --url URL          the admin endpoint (default: ${isServe ? 'ADMIN_PORT on this machine' : 'ACTOR_OPS_URL or http://127.0.0.1:9464'})
  --token TOKEN      the admin token (default: ${tokenVariable}); required for every change
  --json             print JSON; top and watch print one line per update
  --interval-ms MS   the polling interval; status polls twice (default: 2000)
  --drain-ms MS      leave: how long to keep serving while not ready (default: 5000)
  --deadline-ms MS   leave: how long leaving may take after the drain (default: 20000)
                     set-cluster, upgrade, resume: how long to wait for all nodes
                     backup: how long the node may take to capture its state
`;

const subcommandHelp = `
Options for workflows, entities, outbox and work:

  --all              retry, cancel, discard: act on all that match the filter instead of one ID
                     list, dead-letters: print every page
  --dry-run          with --all: only list and count the matches
  --yes              confirm --all or work erase without prompting
  --except-types A,B work: the retired entity types, which no node hosts
  --limit N          the size of a page (default: 50 runs or 20 dead letters)
  --after CURSOR     continue a list from this cursor
  --key KEY          call: the idempotency key, to repeat a call safely; use a new one for each
                     new call (default: a random key; npx may require the option)
  --label LABEL      start: the run's label
  --reason REASON    cancel: the reason to store with each run
  --allow-steps-after-failure
                     retry: include runs that ran steps after their failure
  --reuse STEP       retry with an ID: confirm the reuse of the step that the run's error names

Filters for list, dead-letters and --all:

  --error TEXT       the error contains TEXT, ignoring case
  --since TIME       the run entered its state, or the message failed, at or after TIME:
                     2026-01-31T09:00 (local), 2026-01-31T09:00Z, or an age: 90s, 30m, 2h, 7d
  --before TIME      the same, before TIME
  --user USER        runs that this user has started; work with this subject
  --kind KIND        work of this kind: reminder, dead-letter, inputs or run
  --type TYPE        work of this entity type, queue or workflow
  --label LABEL      runs with this label
  --step NAME        runs at this step
  --state STATE      list, cancel --all: runs in this state (default: stuck);
                     list also takes all, which is its default with --user or --label
  --receiver-type TYPE
                     outbox messages to entities of this type
  --message NAME     outbox messages with this name

Options for export and import (to move data, start the nodes with ACTOR_MAINTENANCE=1;
to continue after an interruption, run the same command again):

  --type TYPE        select one entity type or workflow
  --id ID            select one entity of TYPE; a running cluster can import it
  --replace          import: overwrite entities that exist
  --messages CHOICE  import with --type or --replace: send or skip undelivered messages
  --dry-run          import: only check the file
  --abandon          import without FILE: let the types of an unfinished import run
  --allow-inconsistent
                     import: accept the export of a cluster that was running

Exit codes:

  0    success
  1    status found a problem, runs are stuck, or some nodes have not applied a change
       outbox, work: something has failed, or the ID was not found
       --all: the action failed for some runs or messages
       call, start: the entity refused, or the run is stuck or cancelled
       backup: the file could not be written or verified
       export, import: the file has a problem
  2    usage error
  3    the endpoint did not respond, or rejected the request, or a call failed
  130  interrupted
`;

/** @param wrapper - How the user starts the CLI, if an application's script wraps it. */
export const formatHelp = (wrapper: string | undefined): string =>
  helpFor(describeLauncher(wrapper)) + subcommandHelp;

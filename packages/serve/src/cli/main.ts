#!/usr/bin/env node
// The `actor` command. It has `cluster`, `restore` and `recover`, and passes all other commands to
// `actor-ops`.
//
// A module that reads settings is imported only when it is needed, because it loads `.env`. `dev` must not do
// that: the application would inherit the values, and ignore later edits of the file.

import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';
import { exitWithError } from '../exit.ts';
import { findLostOption, isUnderNpm, missingKeyError } from './npm-options.ts';

const help = `Run an application, or repair the data of a stopped Raft node in DATA_DIR.

  npx @actor/serve dev FILE         run one node with a console, and restart it on changes;
                                    --port CONSOLE_PORT and Node options go before FILE
  npx @actor/serve cluster FILE     run three nodes on this machine, on consecutive ports
  npx @actor/serve restore FILE     restore a backup into an empty DATA_DIR; --verify only checks it
  npx @actor/serve recover NAME     describe the data of the cluster NAME; --accept-loss makes this
                                    node its only member
`;

const args = process.argv.slice(2);
const [command, ...rest] = args;
const isHelp = command === 'help' || args.includes('--help') || args.includes('-h');
const lostOption = isHelp ? undefined : findLostOption(args, process.env);
if (lostOption !== undefined) exitWithError(lostOption, 2);

if (isHelp || command === undefined) {
  console[isHelp ? 'log' : 'error'](help);
  process.argv.splice(2, Infinity, ...(isHelp ? ['--help'] : []));
  await runOpsCommand();
} else if (command === 'dev') {
  // Reject arguments after the file, as in `npm run dev -- --port 4000`, because they would have no effect.
  if (!/\.[cm]?[jt]sx?$/.test(rest.at(-1) ?? ''))
    exitWithError(
      'Usage: npx @actor/serve dev [--port CONSOLE_PORT] [NODE_OPTION…] FILE\nNothing can follow FILE. Put settings such as PORT in .env.',
      2,
    );
  await runOpsCommand();
} else if (command === 'cluster') {
  const { runLocalCluster } = await import('./local-cluster.ts');
  await runLocalCluster(rest, new URL('cluster-node.js', import.meta.url));
} else if (command === 'restore' || command === 'recover') {
  const commands = await import('./offline-commands.ts');
  await commands[command](rest);
} else {
  const { httpUrl, readAdminPort, readHttpHost } = await import('../settings.ts');
  const host = readHttpHost().replace(/^(0\.0\.0\.0|::)$/, '127.0.0.1');
  process.env['ACTOR_OPS_URL'] ||= httpUrl(host, readAdminPort());
  process.env['ACTOR_OPS_TOKEN'] ||= process.env['ADMIN_TOKEN'] ?? '';
  if (isUnderNpm(process.env)) process.env['ACTOR_OPS_MISSING_KEY_ERROR'] = missingKeyError;
  await runOpsCommand();
}

/** Runs `actor-ops` in this process. It reads `process.argv`, and sets the exit code. */
async function runOpsCommand(): Promise<void> {
  process.env['ACTOR_OPS_COMMAND'] = 'npx @actor/serve';
  const load = createRequire(import.meta.url);
  const manifestPath = load.resolve('@actor/ops/package.json');
  const { bin } = load(manifestPath) as { readonly bin: { readonly 'actor-ops': string } };
  await import(new URL(bin['actor-ops'], pathToFileURL(manifestPath)).href);
}

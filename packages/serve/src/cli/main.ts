#!/usr/bin/env node
// The `actor` command. It adds `cluster`, `restore` and `recover` to the commands of `@actor/ops`.
//
// A module that reads settings is imported only when it is needed, because it loads `.env`. `dev` must not do
// that: the application would inherit the values, and ignore later edits of the file.

import { runCli } from '@actor/ops/cli';
import { exitWithError } from '../exit.ts';
import { findLostOption, isUnderNpm, missingKeyError } from './npm-options.ts';

const args = process.argv.slice(2);
const isHelp = args[0] === 'help' || args.includes('--help') || args.includes('-h');

// Reject arguments after the file, as in `npm run dev -- --port 4000`, because they would have no effect.
const devUsageError =
  args[0] === 'dev' && !/\.[cm]?[jt]sx?$/.test(args.at(-1) ?? '')
    ? 'Usage: npx @actor/serve dev [--port CONSOLE_PORT] [NODE_OPTION…] FILE\nNothing can follow FILE. Put settings such as PORT in .env.'
    : undefined;

await runCli({
  command: 'npx @actor/serve',
  opensEndpoint: true,
  urlSource: 'ADMIN_PORT on this machine',
  tokenVariable: 'ADMIN_TOKEN',
  missingKeyError: isUnderNpm(process.env) ? missingKeyError : undefined,
  async findEndpoint() {
    const { httpUrl, readAdminPort, readHttpHost } = await import('../settings.ts');
    const host = readHttpHost().replace(/^(0\.0\.0\.0|::)$/, '127.0.0.1');
    return { url: httpUrl(host, readAdminPort()), token: process.env['ADMIN_TOKEN'] };
  },
  extend(program) {
    program
      .command('cluster <file>')
      .description('run three nodes on this machine, on consecutive ports')
      .action(async (file: string) => {
        const { runLocalCluster } = await import('./local-cluster.ts');
        await runLocalCluster(file, new URL('cluster-node.js', import.meta.url));
      });
    program
      .command('restore <file>')
      .description('restore a Raft backup into an empty DATA_DIR')
      .option('--verify', 'only check the backup')
      .action(async (file: string, { verify }: { verify?: true }) => {
        const { restore } = await import('./offline-commands.ts');
        await restore(file, verify === true);
      });
    program
      .command('recover <cluster-name>')
      .description('describe the data of a stopped Raft node in DATA_DIR')
      .option('--accept-loss', "make this node the cluster's only member")
      .action(async (clusterName: string, { acceptLoss }: { acceptLoss?: true }) => {
        const { recover } = await import('./offline-commands.ts');
        await recover(clusterName, acceptLoss === true);
      });
    const error = isHelp ? undefined : (findLostOption(args, process.env, program) ?? devUsageError);
    if (error !== undefined) exitWithError(error, 2);
  },
});

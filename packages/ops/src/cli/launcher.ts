// Describes the program that runs the CLI, so that its help and errors name commands and settings that the user has. A
// node can't know that, so its advice names only the subcommand, as in `run the CLI command "upgrade"`.

import type { Command } from 'commander';

/** @experimental */
export interface Launcher {
  /** The command that precedes a subcommand, such as `npx @actor/ops`. */
  readonly command: string;
  /** True if the application doesn't call `admin()` itself. */
  readonly opensEndpoint: boolean;
  /** The default of `--url`, in words. */
  readonly urlSource: string;
  readonly tokenVariable: string;
  /** Resolves with the defaults of `--url` and `--token`, for those that `ACTOR_OPS_*` doesn't set. */
  readonly findEndpoint: () => Promise<{ readonly url: string; readonly token?: string | undefined }>;
  /** The error for a call without `--key`, if a package manager may have dropped that option. */
  readonly missingKeyError?: string | undefined;
  /** Adds the launcher's own commands, before the arguments are parsed. */
  readonly extend?: ((program: Command) => void) | undefined;
}

export const opsLauncher: Launcher = {
  command: 'npx @actor/ops',
  opensEndpoint: false,
  urlSource: 'ACTOR_OPS_URL or http://127.0.0.1:9464',
  tokenVariable: 'ACTOR_OPS_TOKEN',
  findEndpoint: () => Promise.resolve({ url: 'http://127.0.0.1:9464' }),
};

// Describes how the user has started the CLI, so that its help names commands and settings that the user has. A node
// can't know that, so its advice names only the subcommand, as in `run the CLI command "upgrade"`, and is printed as it is.

export interface Launcher {
  /** The command that precedes a subcommand, such as `npx @actor/ops`. */
  readonly command: string;
  /** `@actor/serve` opens the admin endpoint itself, and has its own variables and help for `dev`. */
  readonly isServe: boolean;
  readonly tokenVariable: string;
}

/** @param wrapper - The command that runs the CLI, if there is one. */
export function describeLauncher(wrapper: string | undefined): Launcher {
  const isServe = wrapper === 'npx @actor/serve';
  return {
    command: wrapper || 'npx @actor/ops',
    isServe,
    tokenVariable: isServe ? 'ADMIN_TOKEN' : 'ACTOR_OPS_TOKEN',
  };
}

// Describes how the user has started the CLI, so that its advice names commands and settings that the user has.

export interface Launcher {
  /** `@actor/serve` opens the admin endpoint itself, and has its own variables and help for `dev`. */
  readonly isServe: boolean;
  readonly tokenVariable: string;
}

/** @param command - The wrapper that runs the CLI, if there is one. */
export function describeLauncher(command: string | undefined): Launcher {
  const isServe = command === 'npx @actor/serve';
  return { isServe, tokenVariable: isServe ? 'ADMIN_TOKEN' : 'ACTOR_OPS_TOKEN' };
}

/** Makes advice such as `Run "actor-ops upgrade"` name the wrapper. */
export const withWrapper = (advice: string, command: string | undefined): string =>
  command ? advice.replaceAll('"actor-ops ', () => `"${command} `) : advice;

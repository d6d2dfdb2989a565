/**
 * Runs the CLI in this process and its terminal. Only `@actor/serve` uses this entry point, to add its own commands.
 * @packageDocumentation
 */

export type { Launcher } from './launcher.ts';
export { runCli } from './process-shell.ts';

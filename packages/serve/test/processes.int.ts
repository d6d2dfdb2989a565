// Runs `counter.mjs` and the `actor` command as processes, in a folder and on ports of their own. It needs a build.

import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished } from 'vitest';
import { Program } from '../../../tools/program.ts';
import { freePorts } from '../../../tools/testing/free-port.mjs';

export const counterFile = fileURLToPath(new URL('counter.mjs', import.meta.url));
export const cliFile = fileURLToPath(new URL('../dist/cli/main.js', import.meta.url));
export const secrets = { ADMIN_TOKEN: 'a'.repeat(32), CLUSTER_SECRET: 's'.repeat(32) };

export async function createProject() {
  const cwd = mkdtempSync(join(tmpdir(), 'actor-serve-'));
  const [firstPort = 0] = await freePorts(10);
  const programs: Program[] = [];
  onTestFinished(async () => {
    await Promise.all(programs.map((program) => program.end()));
    rmSync(cwd, { recursive: true, force: true });
  });
  /** The ports of one of three nodes. */
  const ports = (node = 0) => ({
    PORT: `${firstPort + node}`,
    ADMIN_PORT: `${firstPort + 3 + node}`,
    NODE_PORT: `${firstPort + 6 + node}`,
  });
  const spawn = (file: string, variables: NodeJS.ProcessEnv, ...args: string[]): Program => {
    const env = {
      PATH: process.env['PATH'],
      NODE_HOST: '127.0.0.1',
      DRAIN_MS: '0',
      DATA_DIR: 'data',
      ...ports(),
      ...variables,
    };
    const program = new Program({ file, cwd, env }, ...args);
    programs.push(program);
    return program;
  };
  const run = async (file: string, variables: NodeJS.ProcessEnv, ...args: string[]) => {
    const program = spawn(file, variables, ...args);
    await once(program.process, 'close');
    return { code: program.process.exitCode, output: program.output };
  };
  const get = async (path: string, node = 0): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${ports(node).PORT}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  return {
    cwd,
    ports,
    sparePort: `${firstPort + 9}`,
    spawn,
    run,
    get,
    start: async (variables: NodeJS.ProcessEnv): Promise<Program> => {
      const program = spawn(counterFile, variables);
      await program.says('counters is listening');
      return program;
    },
    waitUntilReady: async (node = 0): Promise<void> => {
      const url = `http://127.0.0.1:${ports(node).ADMIN_PORT}/health/ready`;
      await expect.poll(async () => (await fetch(url)).status, { timeout: 120_000, interval: 200 }).toBe(200);
    },
  };
}

// The `cluster` command: runs three nodes on this machine, on consecutive ports. Ctrl+C stops them.

import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { exitWithError } from '../exit.ts';
import { HttpServer } from '../http-server.ts';
import { usesCertificates } from '../node-network.ts';
import { isSet, readAdminPort, readDataDir, readHttpPort, readNodePort } from '../settings.ts';

const names = ['one', 'two', 'three'];
const pollIntervalMs = 500;
/** This is longer than the default deadline of a shutdown. A node whose event loop is blocked would never stop. */
const killAfterMs = 30_000;
/**
 * A second signal makes a node exit without handing over. So the nodes are detached from the terminal, and only this
 * command stops them. On Windows, detached processes would open windows, so Ctrl+C reaches them directly.
 */
const detached = process.platform !== 'win32';

/** @param nodeProgram - The built `cluster-node.ts`. */
export async function runLocalCluster(file: string, nodeProgram: URL): Promise<void> {
  if (!existsSync(file)) exitWithError(`The file ${file} doesn't exist.`, 2);
  if (usesCertificates())
    exitWithError(
      'A certificate names one node, so three nodes need CLUSTER_SECRET instead of certificate files.',
    );
  const nodeArgs = [...loaderOptions(file), fileURLToPath(nodeProgram), resolve(file)];
  const [httpPort, adminPort, nodePort] = [readHttpPort(), readAdminPort(), readNodePort()];
  // The nodes of an earlier command would answer the readiness checks.
  for (const port of names.map((_, index) => adminPort + index))
    await new HttpServer('127.0.0.1', port, () => {})
      .requireFreePort()
      .catch(() => exitWithError(`Port ${port} is not free. Stop the other nodes, or set ADMIN_PORT.`));
  const shared = {
    ...process.env,
    ...(!isSet('CLUSTER_SECRET') && { CLUSTER_SECRET: randomUUID() }),
    NODE_ENV: 'development',
    NODE_HOST: '127.0.0.1',
    HTTP_HOST: '127.0.0.1',
    STANDALONE: 'false',
    NODES: names.map((_, index) => `127.0.0.1:${nodePort + index}`).join(','),
  };
  const nodes = names.map((name, index) =>
    startNode(name, nodeArgs, {
      ...shared,
      PORT: `${httpPort + index}`,
      ADMIN_PORT: `${adminPort + index}`,
      NODE_PORT: `${nodePort + index}`,
      NODE_NAME: name,
      DATA_DIR: `${readDataDir(true)}/${name}`,
    }),
  );
  const stopNodes = async (): Promise<void> => {
    for (const node of nodes) node.stdin.destroy();
    await setTimeout(killAfterMs, undefined, { ref: false });
    for (const node of nodes) node.kill('SIGKILL');
  };
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => detached && void stopNodes());

  while (nodes.every((node) => node.exitCode === null && node.signalCode === null)) {
    const answers = await Promise.all(names.map((_, index) => isReady(adminPort + index)));
    if (answers.every(Boolean)) {
      const urls = names.map((_, index) => `http://127.0.0.1:${adminPort + index}`).join(', ');
      const signIn = isSet('ADMIN_TOKEN') ? 'sign in with ADMIN_TOKEN' : 'set ADMIN_TOKEN to see data';
      return console.log(`All three nodes are ready.\nConsoles (${signIn}): ${urls}`);
    }
    await setTimeout(pollIntervalMs);
  }
  // A node has failed to start, and a new cluster would wait for it forever.
  if (nodes.some((node) => node.exitCode)) void stopNodes();
}

function startNode(
  name: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv,
): ChildProcessWithoutNullStreams {
  const child = spawn(process.execPath, args, { env, detached });
  const print = (line: string) => console.log(`[${name}, pid ${child.pid}] ${line}`);
  for (const input of [child.stdout, child.stderr]) createInterface({ input }).on('line', print);
  child.on('close', (code, signal) => {
    print(`exited with ${signal ?? `code ${code}`}`);
    if (signal !== null && !child.killed) print('To start this node again, stop the command and repeat it.');
    if (code) process.exitCode = 1;
  });
  return child;
}

/** Chooses as `dev` does: tsx if the application has installed it, and otherwise the type stripping of Node.js. */
function loaderOptions(file: string): string[] {
  if (!/\.[cm]?tsx?$/.test(file)) return [];
  try {
    return ['--import', pathToFileURL(createRequire(`${process.cwd()}/`).resolve('tsx')).href];
  } catch {
    if (Reflect.get(process.features, 'typescript')) return [];
    const advice = 'Run "npm install --save-dev tsx", or use Node 22.18 or newer.';
    return exitWithError(
      `Node ${process.versions.node} can't run ${file} without a TypeScript loader. ${advice}`,
      2,
    );
  }
}

async function isReady(adminPort: number): Promise<boolean> {
  const options = { method: 'HEAD', signal: AbortSignal.timeout(5_000) };
  const response = await fetch(`http://127.0.0.1:${adminPort}/health/ready`, options).catch(() => undefined);
  return response?.ok === true;
}

// Is loaded before the program that `dev` runs, and holds it back while the process is a standby. Gives each node that starts its console,
// and stops the nodes without a drain, so that a change runs at once.

import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { ReadStream } from 'node:tty';
import type { ClusterManager } from '@actor/cluster';
import { Admin } from '../admin.ts';
import { devKillAfterMs } from '../development.ts';

const stopMs = 1_000;
/** For what the program does after its nodes have stopped. */
const afterMs = 100;

function attach(key: string, port: number): void {
  const nodes: ClusterManager[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(nodes.map((node) => node.stop({ deadlineMs: stopMs, endsProcess: true })));
    setTimeout(() => process.exit(), afterMs).unref();
  };
  subscribe('actor:node:start', (message) => {
    const { node } = message as { readonly node: ClusterManager };
    // Before the listener of `stopOnSignal`: the first call of `stop` says how long it takes.
    if (nodes.push(node) === 1)
      for (const signal of ['SIGTERM', 'SIGINT'] as const) process.prependListener(signal, () => void stop());
    const endpoint = new Admin({ port }, { key });
    node.open(endpoint).then(
      () => process.stderr.write(`Console of ${node.system.name}: ${endpoint.url}/#key=${key}\n`),
      // The node has logged why.
      () => {},
    );
  });
}

/**
 * Has Node read, compile and link these modules, and run none of them: they stand behind a module that throws. So they have no effect yet,
 * and later run in the order in which the program imports them. False if one can't be loaded.
 */
function compile(urls: readonly string[]): Promise<boolean> {
  const moduleOf = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
  const imports = [moduleOf('throw "linked"'), ...urls].map((url) => `import ${JSON.stringify(url)};`);
  return import(moduleOf(imports.join(''))).then(
    () => false,
    (thrown) => thrown === 'linked',
  );
}

/**
 * Node reports what it loads while it finds this variable. Forks and threads must not get it, or they would send their reports to the
 * program, as messages. They get no property that is inherited and not enumerable.
 */
function keepReportsToThisProcess(): void {
  delete process.env['WATCH_REPORT_DEPENDENCIES'];
  const hidden = { WATCH_REPORT_DEPENDENCIES: { value: '1', writable: true } };
  Object.setPrototypeOf(process.env, Object.create(Object.prototype, hidden) as object);
}

/** See `DevProcess.readsKeys`. */
function reportRawMode(): void {
  const setRawMode = Reflect.get(ReadStream.prototype, 'setRawMode');
  ReadStream.prototype.setRawMode = function (mode) {
    if (mode && process.connected) process.send?.('raw');
    return setRawMode.call(this, mode);
  };
}

/** For when `dev` was killed. */
function endAlone(): void {
  process.kill(process.pid, 'SIGTERM');
  setTimeout(() => process.kill(process.pid, 'SIGKILL'), devKillAfterMs).unref();
}

const {
  ACTOR_DEV_KEY: key,
  ACTOR_DEV_PORT: port,
  ACTOR_DEV_LOADER: loader,
  ACTOR_DEV_STANDBY: standby,
} = process.env;
// The threads and forks of the program load this file too, and must not wait.
delete process.env['ACTOR_DEV_STANDBY'];
if (standby !== undefined) {
  if (!process.connected) process.exit(1);
  process.once('disconnect', endAlone);
  keepReportsToThisProcess();
  reportRawMode();
  const [packages] = (await once(process, 'message')) as [string[]];
  // Node would remember the failure. `dev` starts another process.
  if (!(await compile(packages))) process.exit(1);
}
// After the packages, each of which would take two trips to the loader's thread.
if (loader !== undefined) await import(loader);
if (standby !== undefined) {
  process.send?.('ready');
  await once(process, 'message');
  // A program that has nothing left to do ends.
  process.channel?.unref();
}
if (key !== undefined) attach(key, Number(port));

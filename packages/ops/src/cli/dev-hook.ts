// The module that the `dev` command preloads into the application's process. If the process was started in
// advance of a restart (as a standby), this module pauses it until `dev` tells it to run. It also opens a
// console for each node that starts, and stops the nodes without draining so that restarts are fast.

import { subscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { ReadStream } from 'node:tty';
import type { ClusterManager } from '@actor/cluster';
import { Admin } from '../admin.ts';
import { DevShutdown } from './dev-shutdown.ts';

const shutdown = new DevShutdown();

function attachWebConsoleToNodes(key: string, port: number): void {
  subscribe('actor:node:start', (message) => {
    const { node } = message as { readonly node: ClusterManager };
    shutdown.addNode(node);
    const wrapper = process.env['ACTOR_OPS_COMMAND'];
    const accessAdvice = wrapper
      ? `Open the link that "${wrapper} dev" printed. It contains the console key.`
      : undefined;
    const endpoint = new Admin({ port, accessAdvice }, { key });
    node.open(endpoint).then(
      () => process.stderr.write(`Console for ${node.system.name}: ${endpoint.url}/#key=${key}\n`),
      // Ignore a failure to open the console, because the node has already logged it.
      () => {},
    );
  });
}

/**
 * Makes Node read, compile and link the modules without running them. It does so by importing them after a
 * module that throws, which aborts the evaluation. The modules run later, in the order in which the
 * application imports them. Resolves to false if a module can't be loaded.
 */
function precompileModules(urls: readonly string[]): Promise<boolean> {
  const toDataUrl = (code: string): string => `data:text/javascript,${encodeURIComponent(code)}`;
  const imports = [toDataUrl('throw "linked"'), ...urls].map((url) => `import ${JSON.stringify(url)};`);
  return import(toDataUrl(imports.join(''))).then(
    () => false,
    (thrown) => thrown === 'linked',
  );
}

/**
 * Hides the environment variable `WATCH_REPORT_DEPENDENCIES` from the application's child processes and
 * worker threads. While it is set, Node reports each module that it loads in an IPC message, and the
 * application would receive those messages from its children. The variable is hidden by making it an
 * inherited, non-enumerable property, which is not copied to children.
 */
function hideWatchVariableFromChildren(): void {
  delete process.env['WATCH_REPORT_DEPENDENCIES'];
  const hidden = { WATCH_REPORT_DEPENDENCIES: { value: '1', writable: true } };
  Object.setPrototypeOf(process.env, Object.create(Object.prototype, hidden) as object);
}

/** Notifies `dev` when the application switches the terminal to raw mode. See `DevProcess.usesRawMode`. */
function reportRawMode(): void {
  const setRawMode = Reflect.get(ReadStream.prototype, 'setRawMode');
  ReadStream.prototype.setRawMode = function (mode) {
    if (mode && process.connected) process.send?.('raw');
    return setRawMode.call(this, mode);
  };
}

const {
  ACTOR_DEV_KEY: key,
  ACTOR_DEV_PORT: port,
  ACTOR_DEV_LOADER: loader,
  ACTOR_DEV_STANDBY: standby,
} = process.env;
// Delete the variable, because the application's worker threads and forks inherit it and load this file too.
// They must not pause and wait for `dev`.
delete process.env['ACTOR_DEV_STANDBY'];
if (standby !== undefined) {
  if (!process.connected) process.exit(1);
  // Node delivers signals after other input, so wait for a Ctrl-C that has arrived at the same time.
  process.once('disconnect', () => setImmediate(() => shutdown.raiseSigterm()));
  hideWatchVariableFromChildren();
  reportRawMode();
  const [packages] = (await once(process, 'message')) as [string[]];
  // Node caches a failed import, so exit and let `dev` start a new process.
  if (!(await precompileModules(packages))) process.exit(1);
}
// Register the TypeScript loader only after the packages have been compiled. The loader runs in its own
// thread, and adds two round trips to that thread for each module.
if (loader !== undefined) await import(loader);
if (standby !== undefined) {
  process.send?.('ready');
  await once(process, 'message');
  // The IPC channel must not keep a finished application alive.
  process.channel?.unref();
}
if (key !== undefined) attachWebConsoleToNodes(key, Number(port));

// The entry point of a worker thread, which loads its actor's module and then serves that actor.

import { parentPort, workerData } from 'node:worker_threads';
import { workerDataKey, unloadableModuleError } from '../runtime/system-threads.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';
import { type Batch, FrameWriter, type FromThreadFrame, type PostBatch } from './frames.ts';
import { type WorkerConfig, WorkerActorHost } from './worker-actor-host.ts';
import { packError } from './payload.ts';
import { isError } from '../thrown.ts';
import { errorHead } from '../values/error-data.ts';
import type { Actor } from '../contract/actor.ts';

// The whole package is imported before source maps are enabled below. The actor's module will need the
// package anyway, and loading its source maps would take longer than loading its code.
import '../index.ts';

const post: PostBatch = (batch, moved) => parentPort?.postMessage(batch, moved);
const config = Reflect.get(workerData as object, workerDataKey) as WorkerConfig;
const { module, protocol } = config;

// Source maps make stack traces point to the application's source lines.
process.setSourceMapsEnabled(true);
try {
  const actor = findExportedActor((await import(module)) as object, protocol);
  const host = new WorkerActorHost(config, actor, {
    runtime: { ...systemRuntime(), threads: undefined },
    post,
  });
  parentPort?.on('message', (batch: Batch) => host.receiveBatch(batch));
} catch (error) {
  const { name, message } = errorHead(error);
  const why = isError(error) && name !== 'Error' ? `${name}: ${message}` : message;
  const frames = new FrameWriter<FromThreadFrame>(post);
  frames.add(['unloadable', packError(unloadableModuleError(module, why, error))]);
  frames.flush();
}

/**
 * Returns the actor that the module exports for this protocol.
 * @throws an error that lists the module's exports if there is not exactly one such actor.
 */
function findExportedActor(loaded: object, protocol: string): Actor {
  const found = new Map<Actor, string>();
  // The exports of a CommonJS module appear as its default export.
  const defaultExport: unknown = Reflect.get(loaded, 'default');
  for (const from of [loaded, defaultExport]) {
    if (typeof from !== 'object' || from === null) continue;
    for (const [name, value] of Object.entries(from)) if (isActor(value, protocol)) found.set(value, name);
  }
  const [first, second] = found.keys();
  if (first !== undefined && second === undefined) return first;
  if (first === undefined) {
    const names = Object.keys(loaded).join(', ') || 'nothing';
    throw new Error(`it exports no actor of "${protocol}" that sets \`module\`; its exports are: ${names}`);
  }
  const names = [...found.values()].join(' and ');
  throw new Error(`it exports several actors of "${protocol}": ${names}. Move each to a module of its own`);
}

function isActor(value: unknown, protocol: string): value is Actor {
  if (typeof value !== 'object' || value === null) return false;
  const { protocol: actorProtocol, definition } = value as Partial<Actor>;
  return actorProtocol?.name === protocol && definition?.module !== undefined;
}

// The entry point of a worker thread, which loads its actor's module and then serves that actor.

import { parentPort, workerData } from 'node:worker_threads';

// The whole package is imported before source maps are enabled below. The actor's module will need the
// package anyway, and loading its source maps would take longer than loading its code.
import '../index.ts';

import { workerDataKey, unloadableModuleError } from '../runtime/system-threads.ts';
import { systemRuntime } from '../runtime/system-runtime.ts';
import { type Batch, FrameWriter, type FromThreadFrame, type PostBatch } from './frames.ts';
import { type WorkerConfig, WorkerActorHost } from './worker-actor-host.ts';
import { findExportedActor } from './module.ts';
import { packError } from './payload.ts';
import { isError } from '../thrown.ts';
import { errorHead } from '../values/error-data.ts';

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

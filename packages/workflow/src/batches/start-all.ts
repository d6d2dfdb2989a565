// Implements `startAll`: splits the inputs into batches and starts them. The same key and inputs produce the
// same batches, so the call is idempotent.

import { ActorError, type Protocol, type Runtime } from '@actor/core';
import { hasKeyOption, subjectOptions } from '@actor/core/internal';
import { optionRules as rules, optionsError, OptionTable, shown } from '@actor/core/plugin';
import { batchSizeMax } from '../history/history.ts';
import { startRetryMaxMs } from '../history/starts.ts';
import { serializedByteLength, type ValueCodec } from '../history/values.ts';
import { validatePayload, type RunRef } from '../handle/messages.ts';
import { retryStart } from '../handle/retry-ask.ts';
import type { StartOptions } from '../contract/run-handle.ts';
import { toStartTime, delayOptions } from '../handle/call-options.ts';
import { batchId, newBatchKey, runIdAt, separateRunId } from '../handle/batch-ids.ts';
import { RemoteRunHandle } from '../handle/run-handle.ts';

export interface StartAllOptions extends Omit<StartOptions, 'replace' | 'subject' | 'label'> {
  /**
   * Whose data all the inputs are. Such runs share no writes, so they start no faster than with `start`.
   * @defaultValue none
   */
  readonly subject?: string | undefined;
  /**
   * The prefix of the runs' ids, from 1 to 256 characters. A repeated call with the same key and inputs
   * starts nothing and returns the same ids.
   * @defaultValue a new key for each call
   */
  readonly key?: string | undefined;
}

const startAllOptions: OptionTable<StartAllOptions, 'signal' | 'afterMs' | 'at' | 'key' | 'subject'> =
  new OptionTable({
    ...delayOptions.rows,
    ...subjectOptions.rows,
    key: { rule: rules.text(256) },
  });

export interface StartAllTarget {
  readonly protocol: Protocol;
  readonly runtime: Runtime;
  readonly values: ValueCodec;
  readonly refOf: (id: string) => RunRef;
  readonly hasShortIds: () => boolean;
}

interface SerializedInput {
  readonly text: string;
  /**
   * The size of the input before or after schema validation, whichever is larger. Both sizes matter, because
   * the input is sent to the batch as given, and stored as the schema returns it.
   */
  readonly bytes: number;
}

const inputsMax = 100_000;
const batchMaxBytes = 200_000;
/** The maximum number of batches that are sent concurrently. */
const concurrentBatchesMax = 16;

export async function startAll(
  target: StartAllTarget,
  inputs: Iterable<unknown>,
  options: StartAllOptions | undefined,
): Promise<readonly string[]> {
  const { runtime, refOf } = target;
  const { key = newBatchKey(runtime), subject, ...rest } = startAllOptions.read(options);
  const { timeoutMs: wantedMs, signal, ...time } = delayOptions.read(rest);
  const timeoutMs = Math.min(wantedMs, startRetryMaxMs);
  const untilMs = runtime.monotonicMs() + timeoutMs;
  const serializedInputs = serializeInputs(target, inputs);
  const hasKey = options?.key !== undefined;
  if (subject !== undefined) {
    // Only a run with its own entity has an index row, by which an erasure finds it.
    const runs = serializedInputs.map(({ text }, at) => ({ id: separateRunId(key, at), text }));
    await forEachConcurrently(runs, ({ id, text }) =>
      new RemoteRunHandle(id, refOf(id), target.protocol, runtime, { isIdGenerated: !hasKey }).start(
        target.values.read(text || undefined),
        { ...rest, subject },
      ),
    );
    return runs.map(({ id }) => id);
  }
  const keyed = { [hasKeyOption]: hasKey };
  const batches = splitIntoBatches(serializedInputs).map((serialized, number) => ({
    id: batchId(key, number),
    serialized,
  }));
  await forEachConcurrently(batches, ({ id, serialized }) => {
    const request = { inputs: serialized, retryMs: timeoutMs, ...toStartTime(time) };
    return retryStart(runtime, { timeoutMs, untilMs, signal }, (askOptions) =>
      refOf(id).ask['workflow-batch'](request, { ...askOptions, ...keyed }),
    );
  });
  return batches.flatMap(({ id: batch, serialized }) => serialized.map((_, at) => runIdAt({ batch, at })));
}

/** Sends the items in order, a few at a time, and stops at the first failure. */
async function forEachConcurrently<T>(
  items: readonly T[],
  send: (item: T) => Promise<unknown>,
): Promise<void> {
  const waiting = items.toReversed();
  const work = async (): Promise<void> => {
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) await send(next);
  };
  try {
    await Promise.all(Array.from({ length: concurrentBatchesMax }, work));
  } finally {
    waiting.length = 0;
  }
}

/** Validates and serializes all inputs, so that one invalid input rejects the call before any run starts. */
function serializeInputs(target: StartAllTarget, inputs: Iterable<unknown>): readonly SerializedInput[] {
  if (typeof inputs !== 'object' || !(Symbol.iterator in Object(inputs)))
    throw optionsError([
      { path: 'inputs', message: `must be an array or another iterable, not ${shown(inputs)}` },
    ]);
  const serialized: SerializedInput[] = [];
  for (const input of inputs) {
    if (serialized.length === inputsMax)
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        `inputs: startAll() accepts at most ${inputsMax} inputs. Split them over several calls.`,
      );
    serialized.push(serializeInput(target, input, `The input at index ${serialized.length}`));
  }
  return serialized;
}

/**
 * @param what - The subject of an error message.
 * @throws ACTOR_PAYLOAD_INVALID, ACTOR_NOT_SERIALIZABLE, WORKFLOW_TOO_LARGE
 */
export function serializeInput(
  { protocol, values }: StartAllTarget,
  input: unknown,
  what: string,
): SerializedInput {
  const checked = validatePayload(protocol, 'run', input, what);
  const text = values.write(input, what) ?? '';
  const checkedBytes = checked === input ? 0 : serializedByteLength(values.write(checked, what));
  return { text, bytes: Math.max(serializedByteLength(text), checkedBytes) };
}

export const fitsInBatch = (count: number, bytes: number): boolean =>
  count <= batchSizeMax && bytes <= batchMaxBytes;

function splitIntoBatches(inputs: readonly SerializedInput[]): readonly (readonly string[])[] {
  const batches: string[][] = [];
  let bytes = 0;
  for (const input of inputs) {
    const last = batches.at(-1);
    bytes += input.bytes;
    if (last !== undefined && fitsInBatch(last.length + 1, bytes)) last.push(input.text);
    else {
      batches.push([input.text]);
      bytes = input.bytes;
    }
  }
  return batches;
}

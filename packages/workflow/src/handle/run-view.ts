// Defines the view of a run, which is the part of its stored history that a user may see. Error texts, inputs, step
// results and messages stay out of it, because they are written for the application and its operators.

import type { Protocol, StandardSchema } from '@actor/core';
import { stripFields } from '@actor/core/internal';
import { conform } from '@actor/core/plugin';
import type { History } from '../history/history.ts';
import { allEntriesInOrder } from '../history/retry.ts';
import { deletedRunStepMarker } from '../history/starts.ts';
import type { Serialized, ValueCodec } from '../history/values.ts';
import type { RunView } from '../contract/status.ts';

const stepsMax = 100;

export function buildRunView(history: Readonly<History>, values: ValueCodec): RunView {
  const steps = allEntriesInOrder(history)
    .filter(({ kind, is }) => is === 'done' && (kind === 'step' || kind === 'call' || kind === 'result'))
    .slice(-stepsMax)
    .map(({ name }) => name);
  const { state, result } = history.summary;
  return { state, steps, progress: values.read(history.progress), result: values.read(result) };
}

/** Returns the outcome that the tombstone of a deleted run still holds, if the id has not been used since. */
export function buildDeletedRunView(history: Readonly<History>, values: ValueCodec): RunView | undefined {
  const { state, step } = history.summary;
  const tombstone = history.starts?.tombstones?.at(-1);
  if (state !== 'new' || step !== deletedRunStepMarker || tombstone === undefined || tombstone.isErased)
    return undefined;
  return { state: tombstone.state, steps: [], result: values.read(tombstone.result) };
}

const jsonSchema = {
  type: 'object',
  required: ['state', 'steps'],
  properties: {
    state: {
      enum: ['new', 'running', 'queued', 'waiting', 'sleeping', 'stuck', 'done', 'cancelled', 'scheduled'],
    },
    steps: { type: 'array', items: { type: 'string' } },
    progress: { description: 'The progress that the run has reported.' },
    result: { description: 'The result, if the run is done.' },
  },
};

/**
 * Returns the schema of a run's view, which applies the workflow's schemas to the progress and the result.
 * @param reader - A client sees the progress only if the protocol declares it.
 */
export function createRunViewSchema(
  { methods }: Protocol,
  reader: 'client' | 'node',
): StandardSchema<RunView> {
  const progressMethod = methods.get('progress');
  const hidesProgress = reader === 'client' && progressMethod?.view === undefined;
  const schemas = {
    progress: progressMethod?.view && progressMethod.reply,
    result: methods.get('run')?.reply,
  };
  return createSchema<RunView>((given) => {
    const view = given as RunView;
    const value: { -readonly [K in keyof RunView]: RunView[K] } = { state: view.state, steps: view.steps };
    for (const name of ['progress', 'result'] as const) {
      if (view[name] === undefined || (name === 'progress' && hidesProgress)) continue;
      const schema = schemas[name];
      const checked = schema === undefined ? { value: view[name] } : conform(schema, view[name]);
      if (!('value' in checked)) return { issues: [{ message: checked.why, path: [name] }] };
      value[name] = checked.value;
    }
    return { value };
  }, jsonSchema);
}

/** Returns a schema whose output has the JSON Schema `output`, for a gateway's OpenAPI document. */
export function createSchema<T>(
  validate: StandardSchema<T>['~standard']['validate'],
  output: object,
): StandardSchema<T> {
  const standard = { version: 1, vendor: 'actor', validate, jsonSchema: { output: () => output } } as const;
  return { '~standard': standard };
}

/** The view that a run sends to a gateway. */
export interface GatewayRunView extends RunView {
  /** The values before any schema. A run on an older release sends only the parsed values. */
  readonly stored?: { readonly progress: Serialized; readonly result: Serialized } | undefined;
}

/**
 * Returns the schema with which a gateway reads a {@link GatewayRunView}. It applies `schema` to the stored values, so
 * that the gateway's version of the application decides what clients see, and a transform runs only once.
 */
export function createRunViewDecoder(schema: StandardSchema, values: ValueCodec): StandardSchema {
  const standard = schema['~standard'];
  const validate: typeof standard.validate = (given) => {
    const { stored, ...view } = given as GatewayRunView;
    if (stored === undefined) return { value: stripFields(schema, view) };
    return standard.validate({
      ...view,
      progress: values.read(stored.progress),
      result: values.read(stored.result),
    });
  };
  const decoder = { '~standard': { ...standard, validate }, checksFor: schema };
  return decoder;
}

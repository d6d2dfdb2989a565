// Defines the view of a run, which is the part of its stored history that a user may see. Error texts, inputs, step
// results, messages and the ids of entities stay out of it, because they are written for the application and its operators.

import type { StandardSchema } from '@actor/core';
import type { History } from '../history/history.ts';
import { allEntriesInOrder } from '../history/retry.ts';
import { withoutEntityId } from '../history/step-id.ts';
import { deletedRunStepMarker } from '../history/starts.ts';
import type { Serialized, ValueCodec } from '../history/values.ts';
import type { RunView } from '../contract/status.ts';

const stepsMax = 100;

export function buildRunView(history: Readonly<History>, values: ValueCodec): RunView {
  const steps = allEntriesInOrder(history)
    .filter(({ kind, is }) => is === 'done' && (kind === 'step' || kind === 'call' || kind === 'result'))
    .slice(-stepsMax)
    .map(({ kind, name }) => (kind === 'call' ? withoutEntityId(name) : name));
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

/** The view that a run sends to a gateway. */
export interface GatewayRunView extends RunView {
  /** The values before any schema, if the request has `withStored`. */
  readonly stored?: { readonly progress: Serialized; readonly result: Serialized };
}

/**
 * Returns the schema with which a gateway reads a {@link GatewayRunView}. It applies `schema` to the stored values, so
 * that the gateway's version of the application decides what clients see, and a transform runs only once.
 */
export function createRunViewDecoder(schema: StandardSchema, values: ValueCodec): StandardSchema {
  const standard = schema['~standard'];
  const validate: typeof standard.validate = (given) => {
    const { stored, ...view } = given as Required<GatewayRunView>;
    return standard.validate({
      ...view,
      progress: values.read(stored.progress),
      result: values.read(stored.result),
    });
  };
  const decoder = { '~standard': { ...standard, validate }, checksFor: schema };
  return decoder;
}

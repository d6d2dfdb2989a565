// Builds the schema of a run's view. `runProtocol` needs it, so this code also runs in a browser.

import type { Protocol, StandardSchema } from '@actor/core';
import { conform, upgradeHint } from '@actor/core/plugin';
import type { RunView } from '../contract/status.ts';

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
 * @param reader - A client sees the progress only if the protocol declares it, and no value without a schema.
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
      if (schema === undefined && reader === 'client')
        return { issues: [{ message: `it needs a schema: ${upgradeHint('schemas')}`, path: [name] }] };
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

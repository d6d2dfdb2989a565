// Derives the protocol with which a gateway's clients call the runs of a workflow.

import {
  ask,
  type AskSpec,
  type LacksSchema,
  type Messages,
  type MessageSpec,
  protocol,
  type Protocol,
  type StandardSchema,
  view,
  type ViewSpec,
  withDescription,
} from '@actor/core';
import { detailsForClient } from '@actor/core/internal';
import { createRunViewSchema, createSchema } from './run-view-schema.ts';
import type { InputOf, MessageName, ProgressOf, ResultOf, WorkflowMessages } from '../contract/run.ts';
import type { RunView } from '../contract/status.ts';
import { requireProtocol } from '../contract/workflow.ts';

/** The refusals that a client can get from a run. Each is named after the code of a `WorkflowError`. */
export type RunRefusals = {
  /** The details identify the final failure that cancelled the run, if it is a `FinalError` or a refusal. */
  readonly WORKFLOW_CANCELLED: {
    /** The `code` of the `FinalError`. */
    readonly code?: string | undefined;
    /** The name of the refusal. */
    readonly refusal?: string | undefined;
    /** The details of the refusal, if the workflow's protocol declares it with a schema. */
    readonly details?: object | undefined;
  };
  readonly WORKFLOW_DELETED: void;
  readonly WORKFLOW_ENDED: void;
  readonly WORKFLOW_ID_TAKEN: void;
  readonly WORKFLOW_NOT_STARTED: void;
  readonly WORKFLOW_STUCK: void;
  readonly WORKFLOW_TOO_LARGE: void;
};

/** The messages that {@link runProtocol} adds to a workflow's own. */
export type RunControls<M extends WorkflowMessages> = {
  readonly start: AskSpec<InputOf<M>, { readonly started: boolean }, RunRefusals>;
  readonly status: ViewSpec<
    void,
    RunView<ResultOf<M>, ProgressOf<M>>,
    RunRefusals,
    false,
    void,
    RunView<ResultOf<M>, ProgressOf<M>>,
    true extends LacksSchema<M['run' | ('progress' & keyof M)]> ? never : unknown
  >;
  readonly cancel: AskSpec<void, void>;
  readonly retry: AskSpec<void, void>;
};

/** The messages of {@link runProtocol}. */
export type RunProtocolMessages<M extends WorkflowMessages> = {
  readonly [K in 'run' | MessageName<M> | keyof RunControls<M>]: K extends keyof M
    ? M[K]
    : RunControls<M>[K & keyof RunControls<M>];
};

const startReplySchema = createSchema(
  (value) => ({ value: { started: (value as { started?: unknown }).started === true } }),
  { type: 'object', required: ['started'], properties: { started: { type: 'boolean' } } },
);

/** Returns the schema of WORKFLOW_CANCELLED, which applies the workflow's schema to the details of the final refusal. */
function createCancellationSchema(workflowProtocol: Protocol): StandardSchema {
  const validate = (value: unknown) => {
    const { code, refusal, details } = value as RunRefusals['WORKFLOW_CANCELLED'];
    const shown = details && refusal !== undefined && detailsForClient(workflowProtocol, refusal, details);
    return {
      value: { ...(code && { code }), ...(refusal && { refusal }), ...(shown && { details: shown }) },
    };
  };
  return createSchema(validate, {
    type: 'object',
    description: 'The run was cancelled. The details identify its final failure, if any.',
    properties: { code: { type: 'string' }, refusal: { type: 'string' }, details: { type: 'object' } },
  });
}

const refusing = (...names: readonly (keyof RunRefusals)[]): Pick<MessageSpec, 'refusals'> => ({
  refusals: Object.fromEntries(names.map((name) => [name, undefined])),
});
const startRefusals = ['WORKFLOW_ID_TAKEN', 'WORKFLOW_TOO_LARGE', 'WORKFLOW_DELETED'] as const;
const sendRefusals = refusing(
  'WORKFLOW_NOT_STARTED',
  'WORKFLOW_ENDED',
  'WORKFLOW_TOO_LARGE',
  'WORKFLOW_DELETED',
);

// A gateway compares schemas by identity to avoid applying one twice, so each workflow has one derived protocol.
const protocolsByWorkflow = new WeakMap<Protocol, Protocol>();

/**
 * Returns the protocol with which a gateway exposes a workflow. It has the workflow's name and messages, the asks
 * `start`, `cancel` and `retry`, and the view `status`. If the workflow declares a message with one of these names,
 * that message takes its place.
 *
 * Clients see `progress` only if the workflow's protocol declares it. To expose `status` or `run`, give the progress
 * and the result a schema. A `WorkflowError` reaches them as a refusal that is named after its code. Asks and reliable
 * tells take effect once, but a client doesn't learn whether the run accepted a plain tell. Don't give the input's
 * schema a default that differs each time, or a repeated start may be refused with WORKFLOW_ID_TAKEN.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if a workflow can't have this protocol.
 *
 * @example
 * export const OrderRun = runProtocol(Order);
 * web.expose(OrderRun, {
 *   messages: ['start', 'status'],
 *   to: ({ user, key }) => orders.get(JSON.stringify([user.subject, key])),
 * });
 */
export function runProtocol<M extends WorkflowMessages>(
  workflowProtocol: Protocol<M>,
): Protocol<RunProtocolMessages<M>>;
export function runProtocol(workflowProtocol: Protocol): Protocol {
  const derived = protocolsByWorkflow.get(workflowProtocol) ?? deriveProtocol(workflowProtocol);
  protocolsByWorkflow.set(workflowProtocol, derived);
  return derived;
}

function deriveProtocol(workflowProtocol: Protocol): Protocol {
  requireProtocol(workflowProtocol);
  const { name, messages, description } = workflowProtocol;
  const runRefusals = {
    refusals: {
      ...refusing(...startRefusals, 'WORKFLOW_CANCELLED', 'WORKFLOW_STUCK').refusals,
      WORKFLOW_CANCELLED: createCancellationSchema(workflowProtocol),
    },
  };
  // Without a schema, a gateway refuses to expose the status.
  const progress = workflowProtocol.methods.get('progress');
  const lacksSchema = progress?.view !== undefined && progress.reply === undefined;
  const own = Object.entries(messages)
    .filter(([, { kind }]) => kind !== 'stream')
    .map(([key, spec]) => [key, { ...spec, ...(key === 'run' ? runRefusals : sendRefusals) }] as const);
  const start = { ...ask(messages['run']?.payload, startReplySchema), ...refusing(...startRefusals) };
  const all: Messages = {
    start: withDescription('Starts the run, unless this user has started it with the same input.', start),
    status: withDescription(
      'Shows the state of the run.',
      view(undefined, lacksSchema ? undefined : createRunViewSchema(workflowProtocol, 'client')),
    ),
    cancel: withDescription('Cancels the run and undoes its steps.', ask()),
    retry: withDescription('Resumes the run if it is stuck.', ask()),
    ...Object.fromEntries(own),
  };
  return description === undefined ? protocol(name, all) : withDescription(description, protocol(name, all));
}

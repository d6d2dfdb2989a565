// Retries or cancels workflow runs, for the console and the CLI. A run may have executed further steps after
// it failed, such as a refund in a `catch` block. Or its step may be so old that an outside service has forgotten its
// key. The operator must confirm the retry of such a run.

import type { CallOutcome, ConsoleQuestions } from '@actor/cluster';
import { applyToEach, type BulkOptions, type FailedResult } from './bulk.ts';
import { formatList } from './format.ts';
import { describeRunStatus } from './workflows.ts';

export type SendRunMessage = (
  question: ConsoleQuestions['call']['question'] & { readonly confirm: string },
) => Promise<CallOutcome>;

export interface RetryAction {
  readonly name: 'retry';
  readonly allowsStepsAfterFailure: boolean;
  readonly allowsOldSteps?: boolean;
  /** The step whose reuse the operator confirms. It ran after the failure, so this allows such steps. */
  readonly reuse?: string | undefined;
}

export type RunAction =
  | RetryAction
  | {
      readonly name: 'cancel';
      readonly why: string | undefined;
      /** If set, a run that is no longer in this state is skipped. */
      readonly onlyIfState?: string | undefined;
    };

export const confirmedRetry: RetryAction = {
  name: 'retry',
  allowsStepsAfterFailure: true,
  allowsOldSteps: true,
};

interface RunStatus {
  readonly state?: string;
  readonly stepsAfterFailure?: readonly string[];
  readonly oldSteps?: readonly string[];
}

export type ActionResult =
  /**
   * The action was applied, or it was skipped because the run is not in the state that the action requires.
   */
  | { readonly is: 'applied' | 'skipped'; readonly status: RunStatus }
  /** The lists have the steps that the action doesn't allow. */
  | {
      readonly is: 'unconfirmed';
      readonly stepsAfterFailure: readonly string[];
      readonly oldSteps: readonly string[];
    }
  | FailedResult;

/**
 * Applies the action to one run.
 * @throws Any error that `call` throws.
 */
export async function applyRunAction(
  call: SendRunMessage,
  { kind, id }: { readonly kind: string; readonly id: string },
  action: RunAction,
): Promise<ActionResult> {
  const send = (message: string, payload?: object): Promise<CallOutcome> =>
    call({ kind, id, confirm: id, message, payload });
  const requiredState = action.name === 'retry' ? 'stuck' : action.onlyIfState;
  if (requiredState !== undefined) {
    const before = await send('workflow-status');
    if (before.kind === 'failed') return toFailedResult({ ...before, mayHaveRun: false });
    const status = extractStatus(before);
    if (status.state !== requiredState) return { is: 'skipped', status };
    if (action.name === 'retry') {
      const allowsSteps = action.allowsStepsAfterFailure || action.reuse !== undefined;
      const stepsAfterFailure = allowsSteps ? [] : (status.stepsAfterFailure ?? []);
      const oldSteps = action.allowsOldSteps === true ? [] : (status.oldSteps ?? []);
      if (stepsAfterFailure.length + oldSteps.length > 0)
        return { is: 'unconfirmed', stepsAfterFailure, oldSteps };
    }
  }
  const outcome = await send(`workflow-${action.name}`, toPayload(action));
  return outcome.kind === 'failed'
    ? toFailedResult(outcome)
    : { is: 'applied', status: extractStatus(outcome) };
}

function toPayload(action: RunAction): object | undefined {
  if (action.name === 'retry') return action.reuse === undefined ? undefined : { reuse: action.reuse };
  return action.why === undefined ? undefined : { why: action.why };
}

const extractStatus = (outcome: CallOutcome): RunStatus =>
  outcome.kind === 'answered' ? (Object(outcome.answer) as RunStatus) : {};

function toFailedResult({
  why,
  details,
  mayHaveRun,
}: Extract<CallOutcome, { kind: 'failed' }>): ActionResult {
  const refusal: unknown = Reflect.get(Object(details) as object, 'message');
  if (typeof refusal === 'string') return { is: 'failed', why: refusal, isRefusal: true };
  const advice = mayHaveRun ? ' The action may have been applied. It is safe to retry.' : '';
  return { is: 'failed', why: `${why}${advice}`, isRefusal: false };
}

/** The result of a bulk action for each workflow run, in the order in which the run ids were given. */
export type BulkResults = readonly (ActionResult & { readonly id: string })[];

/** Retries or cancels each of the workflow runs, and never rejects. */
export const applyBulkAction = (
  call: SendRunMessage,
  { kind, ids }: { readonly kind: string; readonly ids: readonly string[] },
  action: RunAction,
  options: BulkOptions,
): Promise<BulkResults> =>
  applyToEach(
    ids.map((id) => [id]),
    (id) => applyRunAction(call, { kind, id }, action),
    options,
  );

export function describeResult(result: ActionResult): string {
  if (result.is === 'failed') return result.why;
  if (result.is !== 'unconfirmed') return `The run ${describeRunStatus(result.status)}.`;
  const quote = (step: string): string => JSON.stringify(step);
  return retryRisks
    .filter(({ field }) => result[field].length > 0)
    .map(({ field, label }) => `${label}: ${formatList(result[field].map(quote), 10)}.`)
    .join(' ');
}

/** Says what can go wrong if the unconfirmed runs among the results are retried. */
export const describeRetryRisks = (results: readonly ActionResult[]): string =>
  retryRisks
    .filter(({ field }) => results.some((result) => result.is === 'unconfirmed' && result[field].length > 0))
    .map(({ warning }) => warning)
    .join(' ');

const retryRisks = [
  {
    field: 'stepsAfterFailure',
    label: 'These steps ran after the failure',
    warning: 'A retry does not undo such steps: an order that was refunded may still be shipped.',
  },
  {
    field: 'oldSteps',
    label: 'These steps first ran over a day ago',
    warning:
      "An outside service may have forgotten an old step's idempotency key, so a retry may repeat its effect, such as a charge.",
  },
] as const;

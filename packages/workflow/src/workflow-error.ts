// What goes wrong with a run. An error that a step has thrown comes back from the history without its class, so programs look at `code`.

/** docs/reference/workflows.md tells what to do about each. */
export type WorkflowErrorCode =
  | 'WORKFLOW_ACTIVE'
  | 'WORKFLOW_CANCELLED'
  | 'WORKFLOW_CHANGED'
  | 'WORKFLOW_CRASHES'
  | 'WORKFLOW_DELETED'
  | 'WORKFLOW_ENDED'
  | 'WORKFLOW_ID_TAKEN'
  | 'WORKFLOW_STEP_TIMEOUT'
  | 'WORKFLOW_STUCK'
  | 'WORKFLOW_TOO_LARGE';

export class WorkflowError extends Error {
  override readonly name = 'WorkflowError';
  readonly code: WorkflowErrorCode;

  constructor(code: WorkflowErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

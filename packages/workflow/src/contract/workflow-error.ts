// The error type of workflows. A step's error loses its class when it is read from the history, so
// applications must check `code`.

/** The code of a {@link WorkflowError}. docs/reference/workflows.md explains what to do about each code. */
export type WorkflowErrorCode =
  | 'WORKFLOW_ACTIVE'
  | 'WORKFLOW_CANCELLED'
  | 'WORKFLOW_CHANGED'
  | 'WORKFLOW_CHILD_UNREACHABLE'
  | 'WORKFLOW_CRASHES'
  | 'WORKFLOW_DELETED'
  | 'WORKFLOW_ENDED'
  | 'WORKFLOW_ID_TAKEN'
  | 'WORKFLOW_NOT_STARTED'
  | 'WORKFLOW_STEP_TIMEOUT'
  | 'WORKFLOW_STUCK'
  | 'WORKFLOW_TOO_LARGE'
  | 'WORKFLOW_UNSAFE';

/**
 * An error of the workflow engine, identified by its `code`.
 * @example
 * try {
 *   await orders.get('order-7').result();
 * } catch (error) {
 *   if (!(error instanceof WorkflowError) || error.code !== 'WORKFLOW_CANCELLED') throw error;
 * }
 */
export class WorkflowError extends Error {
  override readonly name = 'WorkflowError';
  readonly code: WorkflowErrorCode;

  constructor(code: WorkflowErrorCode, message: string, options?: { readonly cause?: unknown }) {
    super(message, options);
    this.code = code;
  }
}

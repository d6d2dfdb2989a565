// The entry point of @actor/workflow. It only re-exports, and everything that it does not export is private.
export type { ArgsOption } from './args.ts';
export type { StartAllOptions } from './batches/start-all.ts';
export { FinalError, type FinalErrorOptions } from './final-error.ts';
export { fits, type Fit, type FitsOptions } from './fits.ts';
export type { LimitStatus } from './limits/limit-actor.ts';
export { type LimitHandle, type Limits, limits } from './limits.ts';
export type * from './run.ts';
export type {
  EnqueueOptions,
  EveryOptions,
  RunHandle,
  Schedule,
  SendOptions,
  StartOptions,
  StartResult,
  WaitOptions,
  CancelOptions,
  DeleteOptions,
} from './run-handle.ts';
export { type RunControls, runProtocol, type RunProtocolMessages, type RunRefusals } from './run-protocol.ts';
export type * from './status.ts';
export { workflow, type Workflow, type WorkflowOptions } from './workflow.ts';
export { WorkflowError, type WorkflowErrorCode } from './workflow-error.ts';
export { workflows, type Workflows, type AppWorkflowsOptions, type WorkflowsOptions } from './workflows.ts';

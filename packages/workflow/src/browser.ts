// The entry point for browsers and React Native. Bundlers use it in place of the whole package, so that a page can
// import a file that defines a workflow or its protocol. It shares the type declarations of the main entry point.
export { FinalError } from './contract/final-error.ts';
export { workflow } from './contract/workflow.ts';
export { WorkflowError } from './contract/workflow-error.ts';
export { runProtocol } from './handle/run-protocol.ts';

// The entry point `@actor/workflow/testkit`. It only re-exports.
export {
  type Scenario,
  type TestEntity,
  testWorkflow,
  type TestOptions,
  type TestTools,
} from './test-workflow.ts';

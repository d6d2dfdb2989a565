// The entry point of @actor/core/testkit: simulation, fault injection, conformance suites and probes.
export * from './agenda.ts';
export * from './case.ts';
export * from './chronicle.ts';
export { type MachineDisk, SelfStoringMachine } from './suites/self-storing-machine.ts';
export * from './suites/consensus-suite.ts';
export * from './suites/discovery-suite.ts';
export { DiskFaults } from './disk-faults.ts';
export * from './fault-injection.ts';
export * from './fault-network.ts';
export * from './faults.ts';
export * from './linearizability.ts';
export * from './link-model.ts';
export * from './suites/log-model.ts';
export * from './suites/log-storage-suite.ts';
export * from './suites/membership-fixture.ts';
export { MembershipGrammar } from './suites/membership-grammar.ts';
export * from './suites/membership-suite.ts';
export {
  type CallRequest,
  type OpenCall,
  type Operation,
  OperationRecorder,
  type OperationType,
  readOperations,
  writeOperations,
} from './operations.ts';
export * from './time-control.ts';
export type { ProbeAsk, ProbeMessage, ProbeStream, ProbeTell } from './probe-message.ts';
export * from './probe.ts';
export * from './random-stream.ts';
export * from './shrink.ts';
export * from './sequential-model.ts';
export * from './simulated-datagrams.ts';
export * from './simulated-files.ts';
export * from './simulated-runtime.ts';
export * from './simulation.ts';
export * from './suites/state-index-suite.ts';
export * from './suites/state-items-suite.ts';
export * from './suites/state-queue-suite.ts';
export * from './suites/state-snapshot-suite.ts';
export * from './suites/state-store-suite.ts';
export * from './suites/transport-fixture.ts';
export * from './suites/transport-suite.ts';

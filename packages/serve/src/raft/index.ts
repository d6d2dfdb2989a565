export { raftBackend, type RaftBackendOptions } from './raft-backend.ts';

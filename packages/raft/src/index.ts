// The public entry point of @actor/raft. Anything not exported here is private. The protocol without a driver
// is in @actor/raft/core.
export type { BackupDescription, BackupGroup } from './backup/backup-format.ts';
export { restoreBackup, type RestoreOptions } from './backup/restore.ts';
export type { RaftOptions } from './options.ts';
export * from './raft.ts';
export * from './recover.ts';
export * from './storage/memory.ts';
export * from './storage/wal/wal.ts';

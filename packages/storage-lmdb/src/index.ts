// The public entry point of @actor/storage-lmdb. Anything not exported here is private.
export type { LmdbStorageContext } from './data-directory.ts';
export * from './lmdb.ts';
export * from './lmdb-state.ts';
export * from './lmdb-replica.ts';

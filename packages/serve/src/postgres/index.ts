export { type PostgresBackend, postgresBackend, type PostgresBackendOptions } from './postgres-backend.ts';

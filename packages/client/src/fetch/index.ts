// The entry point of `@actor/client/fetch`. It contains only exports.
export { ActorError, isActorError } from '@actor/core';
export * from './fetch-client.ts';
export type { FetchClientOptions } from './options.ts';

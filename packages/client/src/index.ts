// The public door of @actor/client: exports only.
export { ActorError, isActorError } from '@actor/core';
export * from './client.ts';
export type { ClientOptions, MaybeToken } from './options.ts';
export type { ClientRuntime, ClientSocket, ClientSocketClass } from './platform.ts';
export type { ClientStatus } from './session.ts';

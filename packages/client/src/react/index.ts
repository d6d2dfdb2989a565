// The door `@actor/client/react`: exports only.
export * from './hooks.ts';
export type { Live, LiveStatus } from './live.ts';

// The entry point of `@actor/client/react`. It contains only exports.
export * from './hooks.ts';
export { useView, type UseViewOptions, type WatchedView } from './use-view.ts';
export type { Live, LiveStatus } from './live.ts';
export { usePresence } from './use-presence.ts';

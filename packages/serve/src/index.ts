// The public API of @actor/serve. The backends and `errorResponse` have their own entry points.
export type { Backend, NodeConfig, ShutdownOptions } from './backend.ts';
export type { Listener } from './listener.ts';
export { serve, type ServedApp, type ServedGateway, type ServeOptions } from './serve.ts';

export type { AdminRight, AdminUser } from './access.ts';
export { admin, Admin, type AdminOptions } from './admin.ts';
export type { Development } from './development.ts';
export { prometheus, PrometheusMetrics, type PrometheusOptions } from './prometheus.ts';
export type { AdminNode } from './admin-node.ts';
export { stopOnSignal, type StopOnSignalOptions, type StoppableNode } from './stop-on-signal.ts';

export type { ConsulContext } from './consul-discovery.ts';
export { consul } from './consul.ts';
export type { ConsulOptions, ConsulTls } from './options.ts';

export * from './gossip.ts';
export type { GossipOptions } from './options.ts';
export * from './crdt/or-set.ts';
export * from './crdt/pn-counter.ts';
export * from './crdt/shared-map.ts';
export type { JsonValue } from './crdt/shared-state.ts';
export type { GossipEvent } from './crdt/shared-states.ts';
export { Keyring } from './udp/keyring.ts';

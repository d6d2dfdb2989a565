// Lists the workloads of the request benchmark: each combination of protocol, concurrency and cache state.
import { cartCount } from './cart.ts';

export interface RequestWorkload {
  readonly name: string;
  readonly label: string;
  readonly isWebSocket: boolean;
  readonly isCold: boolean;
  /** True if each request has a new idempotency key. */
  readonly isKeyed?: boolean;
  /** True if each cart takes 100 KB. */
  readonly isLarge?: boolean;
  readonly callers: number;
  /** True if each server gets that many callers. Otherwise the servers share them. */
  readonly isPerServer?: boolean;
  /** The number of carts. Requests go to each of them in turn. */
  readonly carts: number;
}

interface FastifyWorkload extends RequestWorkload {
  /** The highest acceptable CPU time per request, relative to Fastify, on one node. */
  readonly goal: number;
}

interface PeerWorkload extends RequestWorkload {
  /** The lowest acceptable rate, relative to workerd. */
  readonly goal: number;
}

export const callersMax = 32;

const loads = [
  { name: 'WarmMany', isCold: false, callers: callersMax, goal: 0.7 },
  { name: 'ColdMany', isCold: true, callers: callersMax, goal: 1 },
  { name: 'WarmOne', isCold: false, callers: 1, goal: 1.2 },
  { name: 'ColdOne', isCold: true, callers: 1, goal: 2 },
];

export const requestWorkloads: readonly FastifyWorkload[] = [false, true].flatMap((isWebSocket) =>
  loads.map((load) => ({
    ...load,
    isWebSocket,
    carts: cartCount,
    name: `${isWebSocket ? 'socket' : 'http'}${load.name}`,
    label: [
      isWebSocket ? 'WebSocket' : 'HTTP',
      load.isCold ? 'cold' : 'warm',
      load.callers === 1 ? 'one at a time' : `${load.callers} at once`,
    ].join(', '),
  })),
);

/** Three nodes then get as many concurrent requests each as one node, and so have batches of the same size. */
export const scaledWorkload: RequestWorkload = {
  name: 'httpWarmScaled',
  label: `HTTP, warm, ${callersMax} at once per node`,
  isWebSocket: false,
  isCold: false,
  callers: callersMax,
  isPerServer: true,
  carts: cartCount,
};

export const peerWorkloads: readonly PeerWorkload[] = [
  { name: 'peersMany', label: '500 ids, 32 at once', carts: 500, goal: 2.5 },
  { name: 'peersHot', label: 'One id, 32 at once', carts: 1, goal: 3 },
  { name: 'peersOne', label: '500 ids, one at a time', carts: 500, callers: 1, goal: 1.5 },
  { name: 'peersKeyedMany', label: 'With a key, 500 ids, 32 at once', carts: 500, isKeyed: true, goal: 2.2 },
  { name: 'peersKeyedHot', label: 'With a key, one id, 32 at once', carts: 1, isKeyed: true, goal: 2.6 },
  { name: 'peersLarge', label: '100 KB, 50 ids, 32 at once', carts: 50, isLarge: true, goal: 1.5 },
].map((load) => ({ callers: callersMax, ...load, isWebSocket: false, isCold: false }));

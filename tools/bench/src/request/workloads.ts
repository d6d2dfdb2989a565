// Lists the workloads of the request benchmark: each combination of protocol, concurrency and cache state.

export interface RequestWorkload {
  readonly name: string;
  readonly label: string;
  readonly isWebSocket: boolean;
  readonly isCold: boolean;
  readonly callers: number;
  /** The highest acceptable CPU time per request, relative to Fastify, by the number of nodes. */
  readonly goals: Readonly<Record<1 | 3, number>>;
}

export const callersMax = 32;

const loads = [
  { name: 'WarmMany', isCold: false, callers: callersMax, goals: { 1: 0.7, 3: 1.5 } },
  { name: 'ColdMany', isCold: true, callers: callersMax, goals: { 1: 1, 3: 2 } },
  { name: 'WarmOne', isCold: false, callers: 1, goals: { 1: 1.2, 3: 3 } },
  { name: 'ColdOne', isCold: true, callers: 1, goals: { 1: 2, 3: 4 } },
];

export const requestWorkloads: readonly RequestWorkload[] = [false, true].flatMap((isWebSocket) =>
  loads.map((load) => ({
    ...load,
    isWebSocket,
    name: `${isWebSocket ? 'socket' : 'http'}${load.name}`,
    label: [
      isWebSocket ? 'WebSocket' : 'HTTP',
      load.isCold ? 'cold' : 'warm',
      load.callers === 1 ? 'one at a time' : `${load.callers} at once`,
    ].join(', '),
  })),
);

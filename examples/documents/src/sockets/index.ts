export { socketHandlers } from './handlers.ts';
export { socketMessages } from './messages.ts';
export { SocketServer } from './socket-server.ts';
export type { Socket } from './socket-table.ts';
export { Sockets } from './sockets.ts';

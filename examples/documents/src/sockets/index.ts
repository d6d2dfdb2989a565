export { socketHandlers } from './handlers.ts';
export { socketMessages } from './messages.ts';
export type { Frame } from './pieces.ts';
export { SocketServer } from './socket-server.ts';
export { type Socket, Sockets } from './sockets.ts';

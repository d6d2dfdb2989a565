export type { HttpGateway } from './gateway-caller.ts';
export { mcpHandler, type McpOptions } from './mcp-handler.ts';

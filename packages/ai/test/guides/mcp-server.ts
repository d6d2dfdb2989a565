import type { RequestListener } from 'node:http';
import { type HttpGateway, mcpHandler } from '../../src/mcp/index.ts';

export function routes(web: HttpGateway, resource: string, issuer: string): RequestListener {
  const mcp = mcpHandler(web);
  return (request, response) => {
    if (request.url === '/mcp') return void mcp(request, response);
    if (request.url !== '/.well-known/oauth-protected-resource/mcp')
      return void response.writeHead(404).end();
    // The document is public, so a page on any origin may read it.
    response.setHeader('access-control-allow-origin', '*').setHeader('access-control-allow-headers', '*');
    response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ resource, authorization_servers: [issuer] }));
  };
}

// A local server with OpenAI's streaming chat API. The test writes each response.
import { on, once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { onTestFinished } from 'vitest';

export async function mockProvider() {
  const server = createServer();
  const requests = on(server, 'request');
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());

  async function nextCall() {
    let request: IncomingMessage, response: ServerResponse;
    // A node may have aborted a call before the test asks for it.
    do [request, response] = (await requests.next()).value;
    while (request.destroyed);
    response.setHeader('content-type', 'text/event-stream');
    const send = (choice: object, usage?: object) =>
      response.write(`data: ${JSON.stringify({ choices: [{ index: 0, ...choice }], usage })}\n\n`);
    return {
      /** The index of the node that calls. */
      node: Number(request.url?.split('/')[1]),
      prompt: await text(request),
      closed: once(response, 'close'),
      write: (content: string) => send({ delta: { content } }),
      cutOff: () => response.end(),
      finish(name?: string, input?: object) {
        const call = {
          index: 0,
          id: `call-${name}`,
          type: 'function',
          function: { name, arguments: JSON.stringify(input) },
        };
        if (name) send({ delta: { tool_calls: [call] } });
        send(
          { delta: {}, finish_reason: name ? 'tool_calls' : 'stop' },
          { prompt_tokens: 10, completion_tokens: 10 },
        );
        response.end('data: [DONE]\n\n');
      },
    };
  }
  return { nextCall, origin: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

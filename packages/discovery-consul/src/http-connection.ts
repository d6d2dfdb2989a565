// Sends HTTP requests to the agent over keep-alive sockets. It doesn't follow redirects, so the token goes only to the configured address.

import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import { assert, readCertificates } from '@actor/core/plugin';
import { formatAgentAddress, parseAgentAddress, type AgentAddress } from './agent-address.ts';
import type { AgentRequest, AgentResponse, Connection } from './connection.ts';
import { normalizeToken, type ConsulSettings } from './options.ts';

/** The largest response that is read. A node takes about 1.5 KB plus its metadata. */
const responseMaxBytes = 16 * 2 ** 20;

export class HttpConnection implements Connection {
  readonly #settings: ConsulSettings;
  #socketPool: HttpAgent | undefined;

  constructor(settings: ConsulSettings) {
    this.#settings = settings;
  }

  get url(): string {
    return formatAgentAddress(this.#parseAddress());
  }

  async send({ method, path, body }: AgentRequest, signal: AbortSignal): Promise<AgentResponse> {
    const { scheme, ...target } = this.#parseAddress();
    const token = normalizeToken(this.#settings.token);
    const headers = {
      ...(token !== '' && { 'x-consul-token': token }),
      ...(body !== undefined && { 'content-type': 'application/json' }),
    };
    const agent = (this.#socketPool ??=
      scheme === 'https' ? this.#createTlsPool() : new HttpAgent({ keepAlive: true }));
    const request = scheme === 'https' ? httpsRequest : httpRequest;
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request({ ...target, agent, method, path, headers, signal }, resolve)
        .on('error', reject)
        .end(body);
    });
    return {
      status: response.statusCode ?? 0,
      index: response.headers['x-consul-index']?.toString(),
      body: await readBody(response),
    };
  }

  close(): void {
    this.#socketPool?.destroy();
    this.#socketPool = undefined;
  }

  #parseAddress(): AgentAddress {
    const address = parseAgentAddress(this.#settings.address, this.#settings.tls !== undefined);
    assert(typeof address !== 'string', 'The address of the Consul agent was not validated.');
    return address;
  }

  #createTlsPool(): HttpsAgent {
    const { ca, cert, key, serverName } = this.#settings.tls ?? {};
    return new HttpsAgent({
      keepAlive: true,
      ...(ca !== undefined && { ca: readCertificates(ca) }),
      ...(cert !== undefined && { cert: Buffer.from(cert) }),
      ...(key !== undefined && { key: Buffer.from(key) }),
      ...(serverName !== undefined && { servername: serverName }),
    });
  }
}

async function readBody(response: AsyncIterable<Buffer>): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response) {
    bytes += chunk.length;
    // Throwing exits the loop, which destroys the socket and stops the download.
    if (bytes > responseMaxBytes)
      throw new RangeError(`the response is larger than ${responseMaxBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

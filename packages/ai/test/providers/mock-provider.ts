// A mock of the providers' HTTP APIs, for their real packages. It serves loopback in real time, or is their `fetch` in
// a simulation. A reply depends only on its request and the script, so a repeated call gets the same one.
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import { type Reply, wholeChatCompletion, wireFormats } from './wire-formats.ts';

export const providerNames = ['openai-chat', 'openai-responses', 'anthropic'] as const;
export type ProviderName = (typeof providerNames)[number];
export type Sleep = (ms: number, signal?: AbortSignal) => Promise<unknown>;
export type Model = ReturnType<ReturnType<typeof createOpenAI>['chat']>;

/** What a script knows of a request. */
export interface Prompt {
  /** The last message of the user, as JSON. */
  readonly question: string;
  /** The number of tool results after that message. */
  readonly results: number;
  /** The number of earlier requests with the same body. */
  readonly repeats: number;
}

export function modelOf(name: ProviderName, baseURL: string, fetch?: typeof globalThis.fetch): Model {
  const settings = { baseURL, apiKey: 'test', ...(fetch && { fetch }) };
  if (name === 'anthropic') return createAnthropic(settings)('claude-sonnet-4-5');
  return name === 'openai-chat'
    ? createOpenAI(settings).chat('gpt-4o')
    : createOpenAI(settings).responses('gpt-5');
}

export class MockProvider {
  /** The body of each request. */
  readonly requests: string[] = [];
  readonly #script: (prompt: Prompt) => Reply;
  readonly #eventMs: number;

  constructor(script: (prompt: Prompt) => Reply, eventMs: number) {
    this.#script = script;
    this.#eventMs = eventMs;
  }

  /** Returns a model whose requests don't leave the process. */
  model(name: ProviderName, sleep: Sleep): Model {
    return modelOf(name, 'http://127.0.0.1/v1', (url, init) =>
      this.respond(url as string, init?.body as string, sleep, init?.signal ?? undefined),
    );
  }

  async respond(url: string, body: string, sleep: Sleep, signal?: AbortSignal): Promise<Response> {
    const { messages, input, stream } = JSON.parse(body) as {
      stream?: boolean;
      messages?: object[];
      input?: object[];
    };
    const items = (messages ?? input ?? []).map((item) => JSON.stringify(item));
    const resultsIn = (json = '') =>
      json.match(/"role":"tool"|"tool_result"|"function_call_output"/g)?.length ?? 0;
    // Anthropic sends tool results in a message of the user, before any text.
    const index = items.findLastIndex(
      (item) => item.includes('"role":"user"') && (resultsIn(item) === 0 || item.includes('"type":"text"')),
    );
    const reply = this.#script({
      question: items[index] ?? '',
      results: resultsIn(items.slice(index + 1).join()),
      repeats: this.requests.filter((one) => one === body).length,
    });
    this.requests.push(body);
    const wait = async (ms: number) => (await sleep(ms, signal), signal?.throwIfAborted());
    await wait(this.#eventMs);
    const { status, fault, errorMessage = 'The provider has failed.', keepAlives = 0 } = reply;
    if (status !== undefined) {
      const error = { type: 'invalid_request_error', message: errorMessage };
      return Response.json(
        { type: 'error', error },
        { status, headers: { 'retry-after-ms': '1', 'request-id': 'req_7' } },
      );
    }
    if (stream !== true) return Response.json(wholeChatCompletion(reply, String(items.length)));
    const format = wireFormats[url.split('/').at(-1) ?? ''];
    if (format === undefined) throw new Error(`The mock doesn't serve ${url}.`);
    const events = [...format.encode(reply, String(items.length))].flatMap((event) =>
      event === 'fault' ? [...Array.from({ length: keepAlives }, () => format.keepAlive), event] : [event],
    );
    const line = (event: unknown) => new TextEncoder().encode(`data: ${JSON.stringify(event)}\n\n`);
    const eventMs = this.#eventMs;
    async function* bytes(): AsyncGenerator<Uint8Array, void, void> {
      for (const event of events) {
        if (event !== 'fault') yield await wait(eventMs).then(() => line(event));
        else if (fault === 'stall') await wait(86_400_000);
        else if (fault === 'error')
          return yield await wait(eventMs).then(() => line(format?.errorOf(errorMessage)));
      }
    }
    return new Response(ReadableStream.from(bytes()), { headers: { 'content-type': 'text/event-stream' } });
  }
}

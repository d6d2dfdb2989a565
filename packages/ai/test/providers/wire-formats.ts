// Encodes a scripted reply as the events of three providers' streaming APIs.

export interface Reply {
  readonly reasoning?: string;
  readonly text?: string;
  readonly tools?: readonly (readonly [name: string, input?: unknown])[];
  /** The URL of a page that the provider's own search has found. */
  readonly source?: string;
  /** A generated image, in base64. Only `openai-responses` has it. */
  readonly image?: string;
  readonly isTruncated?: boolean;
  /** Rejects the request with this status. */
  readonly status?: number;
  /** Interrupts the stream after its text. */
  readonly fault?: 'error' | 'stall';
  readonly errorMessage?: string;
  /** The number of events without content that follow the text. */
  readonly keepAlives?: number;
}

export type Event = Record<string, unknown> | 'fault';
/** @param id - Makes the ids of this reply unique in its conversation. */
type Encoder = (reply: Reply, id: string) => Iterable<Event>;

const wordsOf = (text = '') => text.match(/\s*\S+/g) ?? [];
const halvesOf = (input: unknown = {}) => [JSON.stringify(input).slice(0, -1), '}'];

function* openAiChat({ text, tools = [], source, isTruncated }: Reply, id: string): Iterable<Event> {
  const event = (delta: object, more = {}) => ({
    id,
    created: 1,
    model: 'mock',
    choices: [{ index: 0, delta, ...more }],
  });
  for (const content of wordsOf(text)) yield event({ content });
  yield 'fault';
  if (source)
    yield event({
      annotations: [
        {
          type: 'url_citation',
          url_citation: { start_index: 0, end_index: 1, url: source, title: 'A page' },
        },
      ],
    });
  for (const [index, [name, input]] of tools.entries()) {
    yield event({
      tool_calls: [{ index, id: `call_${id}_${index}`, type: 'function', function: { name, arguments: '' } }],
    });
    for (const half of halvesOf(input))
      yield event({ tool_calls: [{ index, function: { arguments: half } }] });
  }
  const reason = isTruncated ? 'length' : tools.length > 0 ? 'tool_calls' : 'stop';
  yield { ...event({}, { finish_reason: reason }), usage: { prompt_tokens: 10, completion_tokens: 5 } };
}

/** Returns the body of a response that doesn't stream. Only `openai-chat` has it. */
export function wholeChatCompletion({ text, tools = [] }: Reply, id: string): object {
  const calls = tools.map(([name, input], index) => ({
    id: `call_${id}_${index}`,
    type: 'function',
    function: { name, arguments: JSON.stringify(input) },
  }));
  const message = { role: 'assistant', content: text, tool_calls: calls };
  return { id, choices: [{ index: 0, message, finish_reason: calls.length > 0 ? 'tool_calls' : 'stop' }] };
}

function* openAiResponses(
  { reasoning, text, tools = [], source, image, isTruncated }: Reply,
  id: string,
): Iterable<Event> {
  let count = 0;
  function* item(start: { id: string } & Record<string, unknown>, events: [string, object][], end = {}) {
    const place = { output_index: count++, item_id: start.id };
    yield { type: 'response.output_item.added', ...place, item: start };
    for (const [type, fields] of events)
      yield type === 'fault' ? type : { type: `response.${type}`, ...place, summary_index: 0, ...fields };
    yield { type: 'response.output_item.done', ...place, item: { ...start, status: 'completed', ...end } };
  }
  const deltas = (type: string, parts: string[]) =>
    parts.map((delta): [string, object] => [`${type}.delta`, { delta }]);
  yield { type: 'response.created', response: { id: `resp_${id}`, created_at: 1, model: 'mock' } };
  if (reasoning)
    yield* item({ type: 'reasoning', id: `rs_${id}`, encrypted_content: 'sealed' }, [
      ['reasoning_summary_part.added', {}],
      ...deltas('reasoning_summary_text', wordsOf(reasoning)),
      ['reasoning_summary_part.done', {}],
    ]);
  if (image) yield* item({ type: 'image_generation_call', id: `ig_${id}` }, [], { result: image });
  const annotation = { type: 'url_citation', start_index: 0, end_index: 1, url: source, title: 'A page' };
  const citations: [string, object][] = source ? [['output_text.annotation.added', { annotation }]] : [];
  if (text)
    yield* item({ type: 'message', id: `msg_${id}` }, [
      ...deltas('output_text', wordsOf(text)),
      ['fault', {}],
      ...citations,
    ]);
  else yield 'fault';
  for (const [index, [name, input]] of tools.entries())
    yield* item(
      { type: 'function_call', id: `fc_${id}_${index}`, call_id: `call_${id}_${index}`, name, arguments: '' },
      deltas('function_call_arguments', halvesOf(input)),
      { arguments: halvesOf(input).join('') },
    );
  const usage = { input_tokens: 10, output_tokens: 5 };
  yield isTruncated
    ? {
        type: 'response.incomplete',
        response: { usage, incomplete_details: { reason: 'max_output_tokens' } },
      }
    : { type: 'response.completed', response: { usage } };
}

function* anthropic(
  { reasoning, text, tools = [], source, isTruncated }: Reply,
  id: string,
): Iterable<Event> {
  let count = 0;
  function* block(start: object, deltas: (object | 'fault')[] = []) {
    const index = count++;
    yield { type: 'content_block_start', index, content_block: start };
    for (const delta of deltas)
      yield delta === 'fault' ? delta : { type: 'content_block_delta', index, delta };
    yield { type: 'content_block_stop', index };
  }
  const json = (input: unknown) =>
    halvesOf(input).map((half) => ({ type: 'input_json_delta', partial_json: half }));
  yield {
    type: 'message_start',
    message: { id: `msg_${id}`, model: 'mock', role: 'assistant', usage: { input_tokens: 10 } },
  };
  if (reasoning)
    yield* block({ type: 'thinking', thinking: '' }, [
      ...wordsOf(reasoning).map((thinking) => ({ type: 'thinking_delta', thinking })),
      { type: 'signature_delta', signature: `signed_${id}` },
    ]);
  if (source) {
    const result = {
      type: 'web_search_result',
      url: source,
      title: 'A page',
      encrypted_content: 'sealed',
      page_age: null,
    };
    yield* block(
      { type: 'server_tool_use', id: `srv_${id}`, name: 'web_search', input: {} },
      json({ query: 'tides' }),
    );
    yield* block({ type: 'web_search_tool_result', tool_use_id: `srv_${id}`, content: [result] });
  }
  if (text)
    yield* block({ type: 'text', text: '' }, [
      ...wordsOf(text).map((word) => ({ type: 'text_delta', text: word })),
      'fault',
    ]);
  else yield 'fault';
  for (const [index, [name, input]] of tools.entries())
    yield* block({ type: 'tool_use', id: `call_${id}_${index}`, name, input: {} }, json(input));
  const reason = isTruncated ? 'max_tokens' : tools.length > 0 ? 'tool_use' : 'end_turn';
  yield { type: 'message_delta', delta: { stop_reason: reason }, usage: { output_tokens: 5 } };
  yield { type: 'message_stop' };
}

/** The formats, by the last segment of their path. */
export const wireFormats: Record<
  string,
  { encode: Encoder; keepAlive: Event; errorOf: (message: string) => Event }
> = {
  completions: {
    encode: openAiChat,
    keepAlive: { choices: [] },
    errorOf: (message) => ({ error: { message, type: 'server_error' } }),
  },
  responses: {
    encode: openAiResponses,
    keepAlive: { type: 'keepalive' },
    errorOf: (message) => ({
      type: 'error',
      sequence_number: 9,
      error: { type: 'server_error', code: 'server_error', message },
    }),
  },
  messages: {
    encode: anthropic,
    keepAlive: { type: 'ping' },
    errorOf: (message) => ({ type: 'error', error: { type: 'overloaded_error', message } }),
  },
};

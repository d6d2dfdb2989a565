// `withHeaders(ref, headers)`: how code outside an actor tells handlers who asks.

import type { Headers } from '../contract/envelope.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { ActorRef } from '../contract/ref.ts';
import { optionsError } from '../options/issue.ts';
import { Handle } from './handle.ts';

/**
 * The same actor, whose tells, asks and streams carry these headers. In a handler they replace those of the same name that the message in
 * hand has. The headers belong to this object: a ref that is sent to another node, or joins a group, has none.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID when a header is no text.
 * @example
 * ```ts
 * import { ActorSystem, actor, ask, protocol, withHeaders } from '@actor/core';
 *
 * const Desk = protocol('desk', { who: ask<void, string | undefined>() });
 * const desk = new ActorSystem().spawn(actor(Desk, { on: { who: (ctx) => ctx.headers?.['subject'] } }));
 * await withHeaders(desk, { subject: 'ada' }).ask.who(); // 'ada'
 * ```
 */
export function withHeaders<P extends Protocol>(ref: ActorRef<P>, headers: Headers): ActorRef<P> {
  // A Map, or the `Headers` of `fetch`, has no fields, and would be taken as empty.
  if (typeof headers !== 'object' || headers === null || Symbol.iterator in headers)
    throw optionsError([{ path: 'headers', message: 'must be a plain object of texts' }]);
  const issues = Object.entries(headers)
    .filter(([, value]) => typeof value !== 'string')
    .map(([name, value]) => ({ path: `headers.${name}`, message: `must be a text, not ${typeof value}` }));
  if (issues.length > 0) throw optionsError(issues);
  return Handle.headed(ref, headers);
}

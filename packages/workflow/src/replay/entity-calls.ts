// Builds the objects that `entities(Protocol).get(id)` returns in a workflow function, a step and an `undo`.

import { ActorError, type Protocol } from '@actor/core';
import { shortHash } from '@actor/core/internal';
import { conform } from '@actor/core/plugin';
import type { Call } from '../history/calls.ts';
import { isEntityId, invalidArgument } from '../history/step-options.ts';
import { truncate } from '../history/values.ts';

/** Applies the reply schema of an ask, as the caller of a plain ask does. @throws ACTOR_PAYLOAD_INVALID */
type ParseReply = (reply: unknown) => unknown;
export type Ask = (
  call: Omit<Call, 'payload'>,
  payload: unknown,
  options: unknown,
  parse: ParseReply,
) => Promise<unknown>;

type Read = (call: Omit<Call, 'payload'>, params: unknown, options: unknown) => Promise<unknown>;

const shownIdMaxChars = 64;

export function createEntityCalls(protocol: Protocol, ask: Ask, read?: Read): object {
  if (!((protocol as Partial<Protocol> | undefined)?.methods instanceof Map))
    throw invalidArgument('protocol', 'a protocol', protocol);
  const methods = [...protocol.methods.values()].filter(({ kind }) => kind === 'ask');
  return {
    get(id: string): object {
      if (!isEntityId(id)) throw invalidArgument('id', 'a well-formed string of at most 1,024 bytes', id);
      const to = { type: protocol.name, id };
      const entries = methods.map(({ name: method, reply }) => [
        method,
        (payload: unknown, options: unknown) =>
          ask({ name: nameOf(to, method), to, method }, payload, options, (value) => {
            const checked = reply === undefined ? { value } : conform(reply, value);
            if ('value' in checked) return checked.value;
            const why = `The call "${method}" to ${to.type} has taken effect, but its reply is invalid: ${checked.why}`;
            throw new ActorError('ACTOR_PAYLOAD_INVALID', why, { outcome: 'unknown' });
          }),
      ]);
      const calls = { ask: Object.fromEntries(entries) as object };
      return read === undefined ? calls : { ...calls, read: bindViews(protocol, to, read) };
    },
  };
}

/** A read carries no user, so it can't read a `userView`. */
function bindViews({ methods }: Protocol, to: Call['to'], read: Read): object {
  const views = [...methods.values()].filter(({ view }) => view?.perUser === false);
  return Object.fromEntries(
    views.map(({ name: method }) => [
      method,
      (params: unknown, options: unknown) => read({ name: nameOf(to, method), to, method }, params, options),
    ]),
  );
}

/** Returns the name of a call in the history. It has the id, so that parallel calls to different entities differ. */
function nameOf({ type, id }: Call['to'], method: string): string {
  const name = `${type}.${method} ${id}`;
  if (id.length <= shownIdMaxChars && name.length <= 200 && !id.includes('\0')) return name;
  return `${truncate(`${type}.${method}`, 170)} #${shortHash(name)}`;
}

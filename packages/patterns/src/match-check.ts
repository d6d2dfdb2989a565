// Lets an entity handle an ask only if it still matches a query. The check and the handler are one transaction, and the
// check uses the same function as the index.

import { Buffer } from 'node:buffer';
import { types } from 'node:util';
import { ask, type AskSpec, type Entity, protocol as defineProtocol, tell } from '@actor/core';
import { conform, hasStoredState, toTaggedJson } from '@actor/core/plugin';
import { type AnyContext, extendEntity, handlersOf } from './extend-entity.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** An ask, and the condition under which an entity handles it. */
interface CheckedCall {
  readonly ask: string;
  readonly payload: unknown;
  readonly where: Fields;
  /** The ask that undoes this one. */
  readonly undo?: string | undefined;
  /** The undo log that has this call. The transaction of the call tells the log, so that no later pass repeats it. */
  readonly log?: { readonly type: string; readonly id: string } | undefined;
}

export type AddressedCall = CheckedCall & { readonly id: string };
/** The reply is undefined if the entity doesn't match. */
export type MatchReply = { undo?: AddressedCall } | undefined;
export type MatchMessages = { 'call-if-match': AskSpec<CheckedCall, MatchReply> };

const undoMaxBytes = 10_000;

export const isRange = (condition: unknown): condition is { from?: unknown; before?: unknown } =>
  typeof condition === 'object' && condition !== null && !types.isDate(condition);

/** Returns true if the fields meet every condition, by the rules of `find`. */
export function matches(fields: Fields, where: Fields): boolean {
  return Object.entries(where).every(([name, condition]) => {
    const value = fields[name] ?? null;
    if (!isRange(condition)) return value === condition || compare(value, condition) === 0;
    const { from, before } = condition;
    return (
      (from === undefined || compare(value, from) >= 0) &&
      (before === undefined || compare(value, before) < 0)
    );
  });
}

/** Returns NaN for values of different types, so that each comparison of the result is false. */
function compare(value: unknown, bound: unknown): number {
  if (value === null || bound === null || typeof value !== typeof bound) return Number.NaN;
  if (typeof value !== 'string') return Number(value) - Number(bound);
  return Buffer.compare(Buffer.from(value), Buffer.from(bound as string));
}

export function withMatchCheck(entity: Entity, fieldsOf: (state: unknown) => Fields): Entity {
  async function callIfMatch(ctx: AnyContext, call: CheckedCall): Promise<MatchReply> {
    // A deleted entity starts again with the initial state, which may match.
    if (!matches(fieldsOf(ctx.state), call.where) || !hasStoredState(ctx)) return undefined;
    const payload = parsePayload(entity, call);
    const reply = await handlersOf(entity).on[call.ask]?.(ctx, payload as never);
    if (call.log !== undefined)
      ctx
        .outbox(defineProtocol(call.log.type, { undone: tell<string>() }), call.log.id)
        .tell.undone(ctx.entityId);
    if (call.undo === undefined) return {};
    const fields = fieldsOf(ctx.state);
    const where = Object.fromEntries(Object.keys(call.where).map((name) => [name, fields[name] ?? null]));
    const undo = ctx.copy({ ask: call.undo, payload: reply, where });
    parsePayload(entity, undo);
    const bytes = Buffer.byteLength(toTaggedJson(undo));
    if (bytes > undoMaxBytes)
      throw new RangeError(
        `The reply of "${call.ask}" exceeds ${undoMaxBytes} bytes: it has ${bytes}, so it can't be stored for the undo.`,
      );
    return { undo: { ...undo, id: ctx.entityId } };
  }
  return extendEntity(entity, { 'call-if-match': ask() }, { on: { 'call-if-match': callIfMatch } });
}

function parsePayload({ protocol }: Entity, call: CheckedCall): unknown {
  const method = protocol.methods.get(call.ask);
  if (method?.kind !== 'ask')
    throw new TypeError(`"${protocol.name}" has no ask "${call.ask}" on this node.`);
  if (method.payload === undefined) return call.payload;
  const parsed = conform(method.payload, call.payload);
  if (parsed.why !== undefined) throw new TypeError(`The payload of "${call.ask}" is invalid: ${parsed.why}`);
  return parsed.value;
}

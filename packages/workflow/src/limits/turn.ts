// A step's `turn`: its sort key in the queue of a limit, and the id of the slot that it gets. It consists of the key of
// the step's tenant, if it has one, and the step's order. So the store keeps each tenant's queued runs together.
//
// This is a stored format.

import { createHash } from 'node:crypto';
import { priorityMax } from '../history/step-options.ts';

/** Every tenant's key starts with this character, which sorts after the hex digits of an order. */
export const tenantKeyPrefix = '~';
const tenantKeyLength = 13;

/** A hash has a fixed length, which leaves room for the order in the part of an index row that the store sorts. */
export const tenantKeyOf = (tenant: string): string =>
  (tenantKeyPrefix + createHash('sha256').update(tenant).digest('hex')).slice(0, tenantKeyLength);

/** Returns the key of the step's tenant, or an empty string if it has none. */
export const tenantOfTurn = (turn: string): string =>
  turn.startsWith(tenantKeyPrefix) ? turn.slice(0, tenantKeyLength) : '';

export const orderOfTurn = (turn: string): string => turn.slice(tenantOfTurn(turn).length);

/** Returns a key that sorts after all turns of the tenant, and before those of the next. */
export const endOfTenant = (tenantKey: string): string => `${tenantKey}g`;

const toPaddedHex = (value: number, digits: number): string => value.toString(16).padStart(digits, '0');

/** Returns an order that sorts by descending priority, and then by time. */
export const formatOrder = (priority: number, nowMs: number, counter: number, suffix: string): string =>
  `${toPaddedHex(priorityMax - priority, 3)}${toPaddedHex(nowMs, 12)}${toPaddedHex(counter, 8)}${suffix}`;

// Fuzzes an entity's stored state and events, from any application version.
import { ActorError, silentLogger } from '@actor/core';
import { StateFormat } from '../../../../packages/cluster/src/entity-engine/persistence/state-format.ts';
import { msgpack } from '../../../../packages/cluster/src/codec/msgpack.ts';
import type { FuzzTarget } from '../target.ts';

const rules = {
  serializer: msgpack(),
  logger: silentLogger,
  apply: (state: unknown) => state,
  ref: (address: string) => {
    throw new ActorError('ACTOR_NO_ROUTE', `No actor exists at ${address}.`);
  },
};
const first = new StateFormat(rules);
const second = new StateFormat({ ...rules, migrate: { 1: { state: (old: unknown) => old } } });

export const kept: FuzzTarget = {
  seeds: [first, second].flatMap((format) => [
    format.encode({ state: { sum: 5, items: ['a', 'b'] }, receipts: ['pay k'] }),
    format.encodeEvent({ event: { sku: 'a' }, receipt: 'pay k' }),
  ]),
  read: (input) => {
    second.readDeduplicationKeys([input]);
    second.requireReadable([input]);
    second.replay(input, [input], () => 0);
  },
};

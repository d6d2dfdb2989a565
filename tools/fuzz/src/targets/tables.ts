// Fuzzes the data stored in PostgreSQL: JSON states and log entries.
import { actor, ActorSystem, protocol, silentLogger } from '@actor/core';
import { StateFormat } from '../../../../packages/cluster/src/entity-engine/persistence/state-format.ts';
import { TaggedJson } from '../../../../packages/core/src/values/tagged-json.ts';
import { toContentColumns, fromContentColumns } from '../../../../packages/postgres/src/store/content.ts';
import { decodeEntries, encodeEntries } from '../../../../packages/postgres/src/log/entries.ts';
import { assertThat, allDecoders, roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const system = new ActorSystem({ name: 'a', logger: silentLogger });
const someone = system.spawn(actor(protocol('someone', {}), { on: {} }), { name: 'someone' });
await system.stop();
const ref = () => someone;
const format = new StateFormat({
  serializer: new TaggedJson(ref),
  logger: silentLogger,
  apply: (state: unknown) => state,
  ref,
});
const state = {
  at: new Date(5),
  bytes: new Uint8Array(3),
  sizes: new Float64Array(2),
  big: 5n,
  none: undefined,

  map: new Map([['a', new Set([1])]]),
  like: { $date: 'today' },
  why: new Error('no'),
  pattern: /a+/g,
  someone,
};

export const tables: FuzzTarget = {
  seeds: [
    format.encode({ state, receipts: ['pay k'] }),
    format.encodeEvent({ event: { sku: 'a', at: new Date(5) }, receipt: 'pay k' }),
    encodeEntries([Buffer.from('one'), new Uint8Array(0), Buffer.from('three')]),
  ],
  read: allDecoders(
    (input) => void format.replay(input, [input], () => 0),
    roundTrip(decodeEntries, encodeEntries),
    (input) => {
      const { json, content, program } = toContentColumns(input, false, true);
      const back = fromContentColumns({ json, bytes: content, program });
      assertThat(
        back !== undefined && Buffer.from(back).equals(input),
        'The loaded bytes differ from the stored bytes.',
      );
    },
  ),
};

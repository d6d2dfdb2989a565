// Fuzzes the default serializer, which decodes message payloads and stored state.
import { msgpack } from '../../../../packages/cluster/src/codec/msgpack.ts';
import type { FuzzTarget } from '../target.ts';

const serializer = msgpack();
const values: readonly unknown[] = [
  { a: 1, b: [2.5, -3, null, true], c: { d: 'text', e: undefined } },
  [{ id: 1 }, { id: 2 }, { id: 3 }],
  new Map<unknown, unknown>([[{ a: 1 }, new Set(['x', 2n ** 80n])]]),
  [
    new Date(1.5e12),
    /a+/g,
    new Error('no'),
    new Uint8Array(5),
    new Float64Array(2),
    2 ** 40,
    Buffer.from('b'),
  ],
  new Uint8Array(5_000),
];

export const payloads: FuzzTarget = {
  seeds: values.map((value) => serializer.encode(value)),
  // There is no round-trip check, because a decoded value, such as a circular one, may not be encodable.
  read: (input) => serializer.decode(input),
};

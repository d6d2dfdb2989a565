import {
  writeHandshake,
  readHandshake,
} from '../../../../packages/cluster/src/clustering/remoting/handshake.ts';
import { frameHeaderBytes } from '../../../../packages/cluster/src/codec/wire.ts';
import { roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const common = { states: [], version: 9, serializer: 'msgpack', frameMaxBytes: 2 ** 26, peerNumberMin: 1 };
const head = Buffer.alloc(frameHeaderBytes);

export const handshakes: FuzzTarget = {
  seeds: [writeHandshake(common), writeHandshake({ ...common, states: ['paused'] })],
  read: roundTrip((input) => readHandshake(Buffer.concat([head, input])), writeHandshake),
};

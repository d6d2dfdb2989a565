// Fuzzes the commands in the Raft log and the requests that nodes send outside the log.
import { ActorError, actorErrorCodes } from '@actor/core';
import { configuration } from '../../../../packages/raft/src/core/configuration.ts';
import {
  decodeMembershipRequest,
  decodeJoinStatus,
  encodeMembershipRequest,
} from '../../../../packages/raft/src/driver/membership-request.ts';
import { decodeError, encodeError } from '../../../../packages/raft/src/driver/rpc.ts';
import { decodeCommand, encodeCommand } from '../../../../packages/raft/src/driver/command.ts';
import {
  decodeCommitted,
  decodeForwarded,
  encodeCommitted,
  encodeForwarded,
} from '../../../../packages/raft/src/driver/forwarding.ts';
import { encodeConfiguration } from '../../../../packages/raft/src/driver/log-codec.ts';
import { readRequest, writeRequest } from '../../../../packages/raft/src/snapshot/snapshot-file.ts';
import { areCounts, assertThat, allDecoders, roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const value = Buffer.from('value');
const members = encodeConfiguration(configuration([5, 7], [], { 5: 'a:1/a', 7: 'b:2/b' }));
const place = { group: 1, index: 9, term: 2 };
const applicant = { clusterId: '0123456789abcdef', group: 1, id: 5, place: '10.0.0.1:1/a', lastIndex: 0 };

export const requests: FuzzTarget = {
  seeds: [
    encodeCommand({ kind: 'value', value }),
    encodeCommand({ kind: 'once', session: { id: 5, serial: 6 }, value }),
    encodeCommand({ kind: 'open-session' }),
    encodeCommand({ kind: 'make-group', name: 'states', configuration: members }),
    encodeCommand({ kind: 'bar', nodeId: 'a' }),
    encodeForwarded({ group: 1, timeoutMs: 500, command: encodeCommand({ kind: 'value', value }) }),
    encodeCommitted({ kind: 'committed', index: 9, term: 2, result: value }),
    encodeMembershipRequest({ ...applicant, lastIndex: 9, isStopping: true }),
    encodeMembershipRequest(applicant),
    encodeError(new ActorError('ACTOR_NOT_LEADER', 'no', { details: { place: '10.0.0.1:1/a' } })),
    writeRequest({ kind: 'header', key: place }),
    writeRequest({ kind: 'chunk', key: place, id: '0123456789abcdef'.repeat(2), chunk: 3 }),
  ],
  read: allDecoders(
    roundTrip(decodeCommand, encodeCommand),
    roundTrip(decodeForwarded, encodeForwarded),
    roundTrip(decodeCommitted, encodeCommitted),
    (input) => {
      const { index, term } = decodeCommitted(input);
      assertThat(areCounts([index, term]), 'A commit reply contains an invalid number.');
    },
    (input) =>
      assertThat(
        !Number.isNaN(decodeForwarded(input).timeoutMs),
        'A forwarded proposal has a timeout of NaN.',
      ),
    (input) => {
      const { clusterId, group, lastIndex, isStopping = false } = decodeMembershipRequest(input, 'a');
      assertThat(
        areCounts([group, lastIndex]) && typeof group === 'number',
        'A membership request has an invalid group or index.',
      );
      assertThat(
        typeof clusterId === 'string' && typeof isStopping === 'boolean',
        'A membership request has a field of the wrong type.',
      );
    },
    decodeJoinStatus,
    (input) =>
      assertThat(
        actorErrorCodes.includes(decodeError(input, 'a').code),
        'A decoded error has an unknown code.',
      ),
    (input) => void readRequest(input),
  ),
};

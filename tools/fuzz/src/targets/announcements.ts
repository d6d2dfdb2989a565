// Fuzzes service announcements and lease messages.
import {
  decodeLease,
  encodeLease,
} from '../../../../packages/cluster/src/clustering/ownership/lease-message.ts';
import {
  decodeAnnouncement,
  encodeAnnouncement,
} from '../../../../packages/cluster/src/clustering/services/announcement.ts';
import { areCounts, assertThat, allDecoders, roundTrip } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const offers = [
  { number: 1, offer: { key: 'greeters', path: 'greeter', uid: 5 } },
  { number: 2, offer: { key: 'topic', path: 'a/b', uid: undefined } },
  { number: 3, offer: undefined },
];

export const announcements: FuzzTarget = {
  seeds: [
    encodeAnnouncement({ type: 'announcement', number: 300, changes: offers }),
    encodeAnnouncement({ type: 'receipt', number: 300 }),
    encodeAnnouncement({
      type: 'announcement',
      number: 2,
      changes: [],
      lostTopics: ['prices'],
      incarnation: 9,
    }),
    encodeAnnouncement({ type: 'receipt', number: 2, hasPublished: true, incarnation: 9 }),
    encodeLease({ kind: 'renew', host: 17, number: 4 }),
    encodeLease({ kind: 'evicted', host: 17, number: 4 }),
  ],
  read: allDecoders(
    roundTrip(decodeAnnouncement, encodeAnnouncement),
    roundTrip(decodeLease, encodeLease),
    (input) => assertThat(areCounts(decodeLease(input)), 'A lease contains an invalid number.'),
  ),
};

import { isActorError } from '@actor/core';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type Announcement,
  servicesProtocol,
  type RegistrationChange,
} from '../../src/clustering/services/announcement.ts';
import { PeerSync } from '../../src/clustering/services/peer-sync.ts';

const encodeAnnouncement = (message: Announcement): Uint8Array =>
  servicesProtocol.encode({ ...message, incarnation: 1 }, 'current');
const decodeAnnouncement = (frame: Uint8Array) => servicesProtocol.decode(frame, 'a');

const offerOf = (offer: NonNullable<RegistrationChange['offer']>) => ({
  ...offer,
  nodeId: 'b',
  address: `tcp://b:1/${offer.path}`,
});
const added = (number: number): RegistrationChange => ({
  number,
  offer: { key: 'cart/carts', path: `cart-${number}`, uid: number },
});
const removed = (number: number): RegistrationChange => ({ number, offer: undefined });
const pathsOf = (side: PeerSync): readonly string[] =>
  [...side.peerRegistrations].map(({ path }) => path).toSorted();

describe('synchronizing registrations with a peer', () => {
  test('an announcement is repeated until acknowledged, and later changes are coalesced into the next', () => {
    const side = new PeerSync([added(1)], offerOf);
    expect(side.nextAnnouncement()).toMatchObject({ number: 1, changes: [added(1)] });
    side.queueChange(added(2));
    side.queueChange(added(3));
    side.queueChange(removed(2));
    expect(side.nextAnnouncement()).toMatchObject({ number: 1 });
    expect(side.acknowledge(2)).toBe(false);
    expect(side.acknowledge(1)).toBe(true);
    expect(side.acknowledge(1)).toBe(false);
    expect(side.nextAnnouncement()).toMatchObject({ number: 2, changes: [removed(2), added(3)] });
    side.acknowledge(2);
    expect(side.nextAnnouncement()).toBeUndefined();
  });

  test('no announcement is sent when there are no changes', () => {
    expect(new PeerSync([], offerOf).nextAnnouncement()).toBeUndefined();
  });

  test('both sides converge on the same registrations under any changes, losses and duplicates', () => {
    const step = fc.oneof(
      fc.record({
        kind: fc.constant('change' as const),
        number: fc.integer({ min: 1, max: 5 }),
        isHere: fc.boolean(),
      }),
      fc.record({
        kind: fc.constant('say' as const),
        copies: fc.integer({ min: 0, max: 2 }),
        isHeard: fc.boolean(),
      }),
    );
    fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), (steps) => {
        const here = new Map<number, RegistrationChange>();
        const [sender, receiver] = [new PeerSync([], offerOf), new PeerSync([], offerOf)];
        const send = (copies: number, isHeard: boolean): void => {
          const announcement = sender.nextAnnouncement();
          if (announcement === undefined) return;
          const message = decodeAnnouncement(encodeAnnouncement(announcement));
          if (message.type !== 'announcement') throw new Error('expected an announcement');
          for (let copy = 0; copy < copies; copy += 1)
            expect(receiver.applyAnnouncement(message)).toBeDefined();
          if (copies > 0 && isHeard) sender.acknowledge(message.number);
        };
        for (const one of steps) {
          if (one.kind === 'say') send(one.copies, one.isHeard);
          else {
            const change = one.isHere ? added(one.number) : removed(one.number);
            if (one.isHere) here.set(one.number, change);
            else here.delete(one.number);
            sender.queueChange(change);
          }
        }
        while (sender.nextAnnouncement() !== undefined) send(1, true);
        expect(pathsOf(receiver)).toEqual([...here.keys()].map((number) => `cart-${number}`).toSorted());
      }),
    );
  });

  test('an announcement is ignored if an earlier one is missing', () => {
    const side = new PeerSync([], offerOf);
    expect(side.applyAnnouncement({ type: 'announcement', number: 2, changes: [added(1)] })).toBeUndefined();
    expect(pathsOf(side)).toEqual([]);
  });

  test('an announcement carries only the key, path and uid of a registration', () => {
    const offer = { key: 'cart/carts', path: 'one', uid: 7 };
    const side = new PeerSync([{ number: 1, offer: offerOf(offer) }], offerOf);
    expect(side.nextAnnouncement()?.changes).toEqual([{ number: 1, offer }]);
  });

  test('an announcement stays below 16 KiB however many changes are pending', () => {
    const side = new PeerSync(
      Array.from({ length: 1_000 }, (_, at) => added(at + 1)),
      offerOf,
    );
    const announcement = side.nextAnnouncement();
    if (announcement === undefined) throw new Error('expected a pending announcement');
    expect(encodeAnnouncement(announcement).length).toBeLessThan(16 * 1024);
  });
});

test('decoding random bytes as an announcement throws only ACTOR_BAD_FRAME', () => {
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      try {
        expect(['announcement', 'receipt']).toContain(decodeAnnouncement(bytes).type);
      } catch (error) {
        expect(isActorError(error, 'ACTOR_BAD_FRAME')).toBe(true);
      }
    }),
  );
});

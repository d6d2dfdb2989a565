import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  type InboundFrame,
  type OutboundFrame,
  Session,
  type SessionLimits,
} from '../../src/exchange/session.ts';

const limits: SessionLimits = {
  windowMaxBytes: 4_000,
  windowMaxFrames: 16,
  reorderMaxBytes: 4_000,
  reorderMaxFrames: 16,
  ackDelayMs: 5,
  retransmitMinMs: 200,
  retransmitMaxMs: 5_000,
};

const batch = (number: number, bytes = 8): Uint8Array => {
  const made = new Uint8Array(bytes);
  new DataView(made.buffer).setUint32(0, number);
  return made;
};
const numberOf = (bytes: Uint8Array): number => new DataView(bytes.buffer, bytes.byteOffset).getUint32(0);

/** Converts an outgoing frame to the incoming frame that the peer would see. */
const toInbound = (frame: OutboundFrame<number>): InboundFrame => ({
  ...frame,
  batch: frame.batch === undefined ? undefined : batch(frame.batch),
});

/** Returns a session that has completed its handshake. */
function establishedSession(): Session<number> {
  const session = new Session<number>(limits);
  session.poll(0);
  session.receive({ sequence: 0, ack: 0, greeting: false, batch: undefined }, 0);
  return session;
}

/** Two sessions and a simulated network between them. Each batch is just a number. */
class Wire {
  now = 0;
  readonly ends = [new Session<number>(limits), new Session<number>(limits)] as const;
  readonly delivered: [number[], number[]] = [[], []];
  readonly acked: [number[], number[]] = [[], []];
  readonly inFlight: { to: 0 | 1; at: number; frame: InboundFrame }[] = [];
  transmitted = 0;
  copies = 0;

  /** Returns the arrival times of a frame: none if it is lost, and several if it is duplicated. */
  arrivalTimes: (now: number) => readonly number[] = (now) => [now + 1];

  pump(): void {
    for (const from of [0, 1] as const) {
      for (let frame; (frame = this.ends[from].poll(this.now)) !== undefined;) {
        this.transmitted += 1;
        if (frame.isRetransmission) this.copies += 1;
        for (const at of this.arrivalTimes(this.now)) {
          this.inFlight.push({ to: (1 - from) as 0 | 1, at, frame: toInbound(frame) });
        }
      }
    }
  }

  /** Advances to the next event. Returns false if there are no more events. */
  step(): boolean {
    this.pump();
    const next = Math.min(
      ...this.inFlight.map((frame) => frame.at),
      ...this.ends.map((end) => end.nextDeadlineMs()),
    );
    if (next === Infinity) return false;
    this.now = Math.max(this.now, next);
    for (const end of this.ends) end.handleRetransmitTimeout(this.now);
    const due = this.inFlight.filter((frame) => frame.at <= this.now);
    this.inFlight.splice(0, this.inFlight.length, ...this.inFlight.filter((frame) => frame.at > this.now));
    for (const { to, frame } of due) this.receive(to, frame);
    return true;
  }

  receive(to: 0 | 1, frame: InboundFrame): void {
    const received = this.ends[to].receive(frame, this.now);
    if (received === undefined) throw new Error('a valid frame was rejected');
    this.delivered[to].push(...received.batches.map(numberOf));
    this.acked[to].push(...received.acked);
  }

  settle(): void {
    let steps = 0;
    while (steps < 100_000 && this.step()) steps += 1;
    expect(steps).toBeLessThan(100_000);
  }
}

describe('reliable delivery in a session', () => {
  test.each(['without', 'with'])(
    'a session %s probes delivers every batch once and in order under any loss, duplication and reordering',
    (probes) => {
      const bytes = probes === 'with' ? 1_100 : 8;
      const network = fc.record({
        loss: fc.nat(60),
        twice: fc.nat(40),
        spread: fc.nat(400),
        seed: fc.nat(),
        flaps: fc.nat(3),
      });
      fc.assert(
        fc.property(network, ({ loss, twice, spread, seed, flaps }) => {
          const wire = new Wire();
          if (probes === 'with') for (const end of wire.ends) end.enableProbes();
          // The state must be between 1 and the modulus. A state of 0 would stay 0, and every frame would be
          // lost.
          let state = (seed % 2_147_483_646) + 1;
          const random = (below: number): number => {
            state = (state * 48_271) % 2_147_483_647;
            return state % below;
          };
          wire.arrivalTimes = (now) => {
            if (random(100) < loss) return [];
            const arrivals = [now + 1 + random(spread + 1)];
            if (random(100) < twice) arrivals.push(now + 1 + random(3 * spread + 1));
            return arrivals;
          };
          const offered: [number, number] = [0, 0];
          for (let round = 0; offered[0] < 60 || offered[1] < 60; round += 1) {
            for (const end of [0, 1] as const) {
              for (
                let burst = random(6);
                burst > 0 && wire.ends[end].hasWindowCapacity(bytes) && offered[end] < 60;
                burst -= 1
              ) {
                wire.ends[end].enqueueBatch(offered[end], bytes);
                offered[end] += 1;
              }
            }
            if (round % 20 < flaps) for (const end of wire.ends) end.linkUp();
            wire.step();
          }
          wire.settle();
          const all = Array.from({ length: 60 }, (_, index) => index);
          expect(wire.delivered).toEqual([all, all]);
          expect(wire.acked).toEqual([all, all]);
          expect(wire.ends.map((end) => end.isIdle)).toEqual([true, true]);
        }),
        { numRuns: 60, endOnFailure: true },
      );
    },
  );

  test('a session sends each batch only once over a reliable network', () => {
    const wire = new Wire();
    wire.settle();
    for (let i = 0; i < 10; i += 1) wire.ends[0].enqueueBatch(i, 8);
    wire.transmitted = 0;
    wire.settle();
    expect(wire.delivered[1]).toHaveLength(10);
    expect(wire.transmitted).toBe(11);
  });

  test('a session retransmits immediately when the link comes back up', () => {
    const wire = new Wire();
    wire.settle();
    wire.arrivalTimes = () => [];
    wire.ends[0].enqueueBatch(1, 8);
    wire.ends[0].enqueueBatch(2, 8);
    wire.pump();
    wire.arrivalTimes = (now) => [now + 1];
    const before = wire.now;
    wire.ends[0].linkUp();
    wire.step();
    expect(wire.delivered[1]).toEqual([1, 2]);
    expect(wire.now - before).toBeLessThan(limits.retransmitMinMs);
  });

  test('a session resends unacknowledged batches as soon as the peer opens the session', () => {
    const [one, other] = [establishedSession(), new Session<number>(limits)];
    one.enqueueBatch(1, 8);
    expect(one.poll(0)?.sequence).toBe(1);
    expect(one.poll(0)).toBe(undefined);
    const greeting = other.poll(1);
    expect(greeting?.greeting).toBe(true);
    if (greeting !== undefined) one.receive(toInbound(greeting), 1);
    expect([one.poll(1)?.sequence, one.poll(1)?.sequence]).toEqual([0, 1]);
  });

  test('a session probes a silent peer with one frame at a time, with exponential backoff', () => {
    const wire = new Wire();
    wire.settle();
    for (let i = 0; i < 10; i += 1) wire.ends[0].enqueueBatch(i, 8);
    wire.arrivalTimes = () => [];
    wire.pump();
    wire.transmitted = 0;
    const start = wire.now;
    const probes: number[] = [];
    while (wire.now - start < 60_000) {
      wire.step();
      wire.pump();
      if (wire.transmitted > probes.length) probes.push(wire.now - start);
    }
    expect(probes.slice(0, 5).map(Math.floor)).toEqual([200, 600, 1_400, 3_000, 6_200]);
    expect(probes.length).toBeLessThan(20);
  });

  test('a session sends a standalone acknowledgement after ackDelayMs', () => {
    const wire = new Wire();
    wire.settle();
    const before = wire.now;
    wire.ends[0].enqueueBatch(1, 8);
    wire.settle();
    expect(wire.acked[0]).toEqual([1]);
    expect(wire.now - before).toBe(1 + limits.ackDelayMs + 1);
  });
});

describe('a session with probes', () => {
  function probingWire(): Wire {
    const wire = new Wire();
    for (const end of wire.ends) end.enableProbes();
    wire.settle();
    return wire;
  }

  /** Sends batches of which the network loses the first `lostCount`, and returns the time until all have arrived. */
  function deliveryMs(wire: Wire, count: number, lostCount: number, bytes: number): number {
    const startMs = wire.now;
    for (let i = 0; i < count; i += 1) wire.ends[0].enqueueBatch(i, bytes);
    wire.transmitted = 0;
    wire.arrivalTimes = (now) => (wire.transmitted <= lostCount ? [] : [now + 1]);
    while (wire.delivered[1].length < count) expect(wire.step()).toBe(true);
    return wire.now - startMs;
  }

  test.each([
    [1, 1, 8],
    [1, 1, 2_000],
    [3, 3, 8],
    [3, 3, 2_000],
    [3, 1, 2_000],
  ])('delivers %i batches, of which %i are lost, with %i bytes each no later than one without', (...sent) => {
    const plain = new Wire();
    plain.settle();
    expect(deliveryMs(probingWire(), ...sent)).toBeLessThanOrEqual(deliveryMs(plain, ...sent));
  });

  test('resends a batch as soon as the peer reports a gap', () => {
    expect(deliveryMs(probingWire(), 2, 1, 2_000)).toBe(3);
  });

  test('stops resending at a timeout once a batch has proved late', () => {
    const wire = probingWire();
    deliveryMs(wire, 1, 1, 2_000);
    wire.settle();
    wire.arrivalTimes = (now) => [now + 1_000];
    const copies = [1, 2].map((number) => {
      wire.ends[0].enqueueBatch(number, 2_000);
      wire.copies = 0;
      wire.settle();
      return wire.copies;
    });
    expect(copies).toEqual([3, 0]);
  });

  test('has nothing to do if the peer reports a gap while no batch is unacknowledged', () => {
    const [session] = probingWire().ends;
    session.receive({ sequence: 0, ack: 0, greeting: false, probeBits: 8, batch: undefined }, 10);
    expect(session.nextDeadlineMs()).toBe(Infinity);
  });
});

describe('a handshake', () => {
  const handshake = { sequence: 0, ack: 0, greeting: false, batch: undefined };

  test('a session neither sends nor accepts a batch before the peer’s handshake', () => {
    const session = new Session<number>(limits);
    session.enqueueBatch(1, 8);
    expect(session.poll(0)).toMatchObject({ sequence: 0, greeting: true });
    expect(session.poll(0)).toBe(undefined);
    const early = session.receive({ sequence: 1, ack: 0, greeting: false, batch: batch(1) }, 0);
    expect(early).toEqual({ batches: [], acked: [] });
    expect(session.poll(0)).toBe(undefined);
    session.receive(handshake, 1);
    expect(session.isEstablished).toBe(true);
    expect(session.poll(1)).toMatchObject({ sequence: 1, ack: 0 });
  });

  test('a session resends its handshake with exponential backoff until the peer’s handshake arrives', () => {
    const session = new Session<number>(limits);
    const asked: number[] = [];
    for (let now = 0; now < 20_000; now = Math.max(now + 1, session.nextDeadlineMs())) {
      session.handleRetransmitTimeout(now);
      if (session.poll(now)?.greeting === true) asked.push(now);
    }
    expect(asked.slice(0, 5)).toEqual([0, 200, 600, 1_400, 3_000]);
    session.receive(handshake, 20_000);
    expect(session.nextDeadlineMs()).toBe(Infinity);
  });

  test('a late duplicate of the peer’s opening frame makes a session resend only its handshake', () => {
    const session = establishedSession();
    session.enqueueBatch(1, 8);
    session.poll(0);
    session.receive({ ...handshake, ack: 1, greeting: false }, 1);
    session.enqueueBatch(2, 8);
    expect(session.poll(1)?.sequence).toBe(2);
    session.receive({ ...handshake, ack: 1, greeting: true }, 2);
    expect([session.poll(2)?.sequence, session.poll(2)]).toEqual([0, undefined]);
  });
});

describe('the limits of a session', () => {
  test('the send window fills by frames or by bytes, and reopens on acknowledgement', () => {
    const wire = new Wire();
    for (let i = 0; i < limits.windowMaxFrames; i += 1) wire.ends[0].enqueueBatch(i, 8);
    expect(wire.ends[0].hasWindowCapacity(1)).toBe(false);
    wire.settle();
    expect(wire.ends[0].hasWindowCapacity(1)).toBe(true);
    wire.ends[0].enqueueBatch(1, 3_000);
    expect(wire.ends[0].hasWindowCapacity(1_000)).toBe(true);
    expect(wire.ends[0].hasWindowCapacity(1_001)).toBe(false);
  });

  test('an empty send window accepts a batch of any size', () => {
    expect(new Session<number>(limits).hasWindowCapacity(1_000_000)).toBe(true);
  });

  test('out-of-order frames beyond the reorder buffer are dropped', () => {
    const session = establishedSession();
    const ahead = (sequence: number): InboundFrame => ({
      sequence,
      ack: 0,
      greeting: false,
      batch: batch(sequence, 900),
    });
    for (let sequence = 2; sequence < 40; sequence += 1) session.receive(ahead(sequence), 0);
    const received = session.receive(ahead(1), 0);
    expect(received?.batches.map(numberOf)).toEqual([1, 2, 3, 4, 5]);
  });

  test('after its reorder buffer overflows, a session acknowledges frames without the usual delay', () => {
    const session = establishedSession();
    const receive = (sequence: number) =>
      session.receive({ sequence, ack: 0, greeting: false, batch: batch(sequence) }, 0);
    receive(100);
    expect(session.poll(0)).toMatchObject({ ack: 0 });
    receive(1);
    expect(session.poll(0)).toMatchObject({ ack: 1 });
  });

  test('a session copies the out-of-order batches that it buffers', () => {
    const session = establishedSession();
    const second = Buffer.from(batch(2));
    session.receive({ sequence: 2, ack: 0, greeting: false, batch: second }, 0);
    second.fill(0xdd);
    const received = session.receive({ sequence: 1, ack: 0, greeting: false, batch: batch(1) }, 0);
    expect(received?.batches.map(numberOf)).toEqual([1, 2]);
  });

  test('a session rejects an acknowledgement of a batch that it never sent', () => {
    const session = establishedSession();
    expect(session.receive({ sequence: 0, ack: 1, greeting: false, batch: undefined }, 0)).toBe(undefined);
  });
});

describe('the end of a session', () => {
  test('end() separates the batches that were never sent from those that may have arrived', () => {
    const session = establishedSession();
    session.enqueueBatch(1, 8);
    session.poll(0);
    session.enqueueBatch(2, 8);
    const frame = session.poll(0);
    if (frame !== undefined) session.requeue(frame, 0);
    session.enqueueBatch(3, 8);
    expect(session.end()).toEqual({ unsent: [2, 3], unknown: [1] });
    expect(session.nextDeadlineMs()).toBe(Infinity);
  });

  test('a batch that was sent once counts as possibly delivered even if its retransmission was rejected', () => {
    const session = establishedSession();
    session.enqueueBatch(1, 8);
    session.poll(0);
    session.linkUp();
    const again = session.poll(0);
    if (again !== undefined) session.requeue(again, 0);
    expect(session.end()).toEqual({ unsent: [], unknown: [1] });
  });

  test('a rejected copy of the oldest batch is retried without the batches that follow it', () => {
    const session = establishedSession();
    for (const number of [1, 2, 3]) session.enqueueBatch(number, 8);
    while (session.poll(0) !== undefined);
    session.handleRetransmitTimeout(1_000);
    const copy = session.poll(1_000);
    if (copy !== undefined) session.requeue(copy, 1_000);
    expect([session.poll(1_100)?.sequence, session.poll(1_100)]).toEqual([1, undefined]);
  });

  test('a frame that the channel rejected is retried before the retransmission timeout', () => {
    const session = establishedSession();
    session.enqueueBatch(1, 8);
    const frame = session.poll(0);
    if (frame !== undefined) session.requeue(frame, 0);
    expect(session.poll(0)).toBe(undefined);
    const again = session.nextDeadlineMs();
    expect(again).toBeLessThan(limits.retransmitMinMs);
    expect(session.poll(again)?.sequence).toBe(1);
  });
});

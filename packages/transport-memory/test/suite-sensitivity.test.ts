// Checks that the transport conformance suite detects violations. Each transport here breaks the contract in
// one way, and the case for that rule must fail.
import type { Lane, Transport, TransportContext, TransportFactory } from '@actor/core/plugin';
import { faultNetwork, simulatedTransports, transportSuite } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { memory, memoryFabric } from '../src/index.ts';

type Violation = (inner: Transport, context: TransportContext) => Partial<Transport>;

const correctTransport = (): TransportFactory =>
  memory({ fabric: memoryFabric(), frameMaxBytes: 200_000, queueMaxBytes: 1_000_000 });

/** Returns the memory transport with some of its methods replaced. */
function brokenTransport(
  violation: Violation,
  alter: (context: TransportContext) => TransportContext = (c) => c,
): TransportFactory {
  const factory = correctTransport();
  return (context) => {
    const inner = factory(alter(context));
    const methods: Transport = {
      kind: inner.kind,
      supports: inner.supports,
      address: () => inner.address(),
      start: (options) => inner.start(options),
      stop: (options) => inner.stop(options),
      send: (to, frame, lane) => inner.send(to, frame, lane),
      broadcast: (frame, lane) => inner.broadcast(frame, lane),
      receive: (listener) => inner.receive(listener),
      onLink: (listener) => inner.onLink(listener),
      onDialFailed: (listener) => inner.onDialFailed?.(listener) ?? (() => {}),
      [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    };
    return { ...methods, ...violation(inner, context) };
  };
}
const noViolation: Violation = () => ({});
const hostile = (conditions: Parameters<typeof faultNetwork>[1]['hostile']): (() => TransportFactory) => {
  return () => faultNetwork(correctTransport(), { seed: 1, hostile: conditions ?? {} });
};

const violations: readonly {
  readonly what: string;
  readonly caught: RegExp;
  readonly make: () => TransportFactory;
}[] = [
  { what: 'loses frames', caught: /in order and exactly once/, make: hostile({ lossRate: 0.02 }) },
  {
    what: 'duplicates frames',
    caught: /in order and exactly once/,
    make: hostile({ duplicationRate: 0.02 }),
  },
  { what: 'reorders frames', caught: /in order and exactly once/, make: hostile({ reorderRate: 0.02 }) },
  { what: 'corrupts frames', caught: /arrive intact/, make: hostile({ corruptionRate: 0.5 }) },
  {
    what: 'does not report existing links to a late listener',
    caught: /added later is notified/,
    make: () =>
      brokenTransport((inner) => ({
        onLink: (listener) => (inner.onLink(() => {}), inner.onLink(skipFirst(listener))),
      })),
  },
  {
    what: 'reports link-up after the first frame',
    caught: /after link-up|peer's identity/,
    make: () =>
      brokenTransport((inner, { runtime }) => ({
        onLink: (listener) => inner.onLink((peer, up) => runtime.after(5, () => listener(peer, up))),
      })),
  },
  {
    what: 'never reports link-down',
    caught: /link-down/,
    make: () =>
      brokenTransport((inner) => ({
        onLink: (listener) => inner.onLink((peer, up) => up && listener(peer, up)),
      })),
  },
  {
    what: 'accepts frames after stop',
    caught: /rejects frames after stop/,
    make: () =>
      brokenTransport((inner) => ({ send: (...frame) => inner.send(...frame) || isStopped(inner) })),
  },
  {
    what: 'accepts frames for its own address',
    caught: /own address/,
    make: () =>
      brokenTransport((inner) => ({
        send: (to, frame, lane) => to.port === inner.address().port || inner.send(to, frame, lane),
      })),
  },
  {
    what: 'silently drops oversized frames',
    caught: /ACTOR_FRAME_TOO_LARGE/,
    make: () =>
      brokenTransport((inner) => ({
        send: (to, frame, lane) => frame.length > inner.supports.frameMaxBytes || inner.send(to, frame, lane),
      })),
  },
  {
    what: 'reports success for a frame that a full queue dropped',
    caught: /full queue rejects the frame/,
    make: () =>
      brokenTransport((inner) => {
        let falseSuccessesLeft = 1;
        return { send: (to, frame, lane) => inner.send(to, frame, lane) || (falseSuccessesLeft -= 1) >= 0 };
      }),
  },
  {
    what: 'throws for a full queue',
    caught: /full queue/,
    make: () =>
      brokenTransport((inner) => ({
        send: (to, frame, lane) => {
          if (inner.send(to, frame, lane)) return true;
          throw new RangeError('full');
        },
      })),
  },
  {
    what: 'keeps calling unsubscribed listeners',
    caught: /unsubscribed listener/,
    make: () => brokenTransport((inner) => ({ receive: (listener) => (inner.receive(listener), () => {}) })),
  },
  {
    what: 'cancels both subscriptions of the same function',
    caught: /subscriptions of one function/,
    make: () => {
      return brokenTransport((inner) => {
        const listeners = new Set<Parameters<Transport['receive']>[0]>();
        inner.receive((from, frame, lane) => {
          for (const listener of listeners) listener(from, frame, lane);
        });
        return {
          receive: (listener) => {
            listeners.add(listener);
            return () => void listeners.delete(listener);
          },
        };
      });
    },
  },
  {
    what: "reports the ephemeral port as the peer's address",
    caught: /peer's identity/,
    make: () =>
      brokenTransport((inner) => ({
        onLink: (listener) =>
          inner.onLink((peer, up) => listener({ ...peer, address: { ...peer.address, port: 40_000 } }, up)),
      })),
  },
  {
    what: 'delays control frames behind other lanes',
    caught: /control frame overtakes/,
    make: () =>
      brokenTransport((inner, { runtime }) => ({
        send: (to, frame, lane: Lane) => {
          if (lane !== 'control') return inner.send(to, frame, lane);
          runtime.after(5, () => inner.send(to, frame, lane));
          return true;
        },
      })),
  },
  {
    what: 'drops accepted frames on stop',
    caught: /graceful stop delivers/,
    make: () =>
      brokenTransport((inner, { runtime }) => ({
        send: (to, frame, lane) => {
          runtime.after(5, () => inner.send(to, frame, lane));
          return true;
        },
      })),
  },
  {
    what: 'ignores the signal passed to start',
    caught: /already aborted signal/,
    make: () => brokenTransport((inner) => ({ start: () => inner.start() })),
  },
  {
    what: 'broadcasts twice',
    caught: /broadcast reaches every linked peer once/,
    make: () =>
      brokenTransport((inner) => ({
        broadcast: (frame, lane) => {
          inner.broadcast(frame, lane);
          inner.broadcast(frame, lane);
        },
      })),
  },
  {
    what: 'accepts nodes of any cluster',
    caught: /another cluster is refused/,
    make: () => brokenTransport(noViolation, (context) => ({ ...context, clusterName: 'any' })),
  },
  {
    what: 'drops the second part of a frame',
    caught: /in place/,
    make: () =>
      brokenTransport((inner) => ({ sendInPlace: (to, bytes, _, lane) => inner.send(to, bytes, lane) })),
  },
  {
    what: 'overwrites frames that it declared the listener may retain',
    caught: /keeps/,
    make: () => brokenTransport(noViolation),
  },
  {
    what: 'reports the wrong incarnation',
    caught: /incarnation/,
    make: () => brokenTransport(noViolation, (context) => ({ ...context, incarnation: 1 })),
  },
  {
    what: 'ignores a port that is already in use',
    caught: /ACTOR_BIND_FAILED/,
    make: () => brokenTransport((inner) => ({ start: (options) => inner.start(options).catch(() => {}) })),
  },
];

function skipFirst<A extends unknown[]>(listener: (...args: A) => void): (...args: A) => void {
  let isFirst = true;
  queueMicrotask(() => (isFirst = false));
  return (...args) => {
    if (!isFirst) listener(...args);
  };
}
function isStopped(inner: Transport): boolean {
  try {
    inner.address();
    return true;
  } catch {
    return false;
  }
}
type TransportCase = ReturnType<typeof transportSuite>[number];

/** Returns whether the memory transport has every feature that the case requires. */
const isSupported = ({ requires }: TransportCase): boolean =>
  requires !== 'headBytes' && requires !== 'ownFrames';

async function failedCases(
  make: () => TransportFactory,
  only: RegExp,
  isApplicable: (one: TransportCase) => boolean = () => true,
): Promise<string[]> {
  const suite = transportSuite(() => Promise.resolve(simulatedTransports(make())));
  const failed: string[] = [];
  for (const one of suite.filter((each) => only.test(each.name) && isApplicable(each)))
    await one.run().catch(() => failed.push(one.name));
  return failed;
}

describe('the transport suite', () => {
  test('the conformance suite passes a correct transport when the fault-injecting wrapper adds no fault', async () => {
    expect(await failedCases(() => brokenTransport(noViolation), /./, isSupported)).toEqual([]);
  });

  test.each(violations)('the suite fails a transport that $what', async ({ make, caught }) => {
    expect(await failedCases(make, caught)).not.toEqual([]);
  });
});

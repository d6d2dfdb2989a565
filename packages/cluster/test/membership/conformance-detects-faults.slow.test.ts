// Checks that the membership conformance suite detects faulty implementations. Each membership here violates
// the contract in one way, and the matching case of the suite must fail.
import type { Feed, MembershipEvent } from '@actor/core';
import type { Membership, MembershipFactory } from '@actor/core/plugin';
import { membershipSuite, simulatedMembers } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { describe, expect, test } from 'vitest';
import { heartbeats } from '../../src/clustering/membership/heartbeat-membership.ts';

type Violation = (inner: Membership) => Partial<Membership>;

/** Returns the heartbeat membership with some of its methods replaced. */
function broken(violation: Violation, factory: MembershipFactory = heartbeats()): MembershipFactory {
  return (context) => {
    const inner = factory(context);
    const methods: Membership = {
      self: () => inner.self(),
      members: () => inner.members(),
      watch: (options) => inner.watch(options),
      join: (seeds, options) => inner.join(seeds, options),
      leave: () => inner.leave(),
      setMetadata: (metadata) => inner.setMetadata(metadata),
      start: (options) => inner.start(options),
      stop: (options) => inner.stop(options),
      [Symbol.asyncDispose]: () => inner[Symbol.asyncDispose](),
    };
    return { ...methods, ...violation(inner) };
  };
}

/** Returns a `watch` method whose events are transformed by `body`. */
function events(
  inner: Membership,
  body: (event: MembershipEvent) => readonly MembershipEvent[],
): Partial<Membership> {
  return {
    watch: (options) => {
      const feed = inner.watch(options);
      async function* changed(): AsyncGenerator<MembershipEvent> {
        for await (const event of feed) yield* body(event);
      }
      return changed() as unknown as Feed<MembershipEvent>;
    },
  };
}
const drop = (kind: MembershipEvent['kind']): Violation => {
  return (inner) => events(inner, (event) => (event.kind === kind ? [] : [event]));
};

const violations: readonly {
  readonly what: string;
  readonly caught: RegExp;
  readonly make: () => MembershipFactory;
}[] = [
  {
    what: 'emits each event twice',
    caught: /join through one seed/,
    make: () => broken((inner) => events(inner, (event) => [event, event])),
  },
  {
    what: 'never emits member-up',
    caught: /two members that join/,
    make: () => broken(drop('member-up')),
  },
  {
    what: 'never emits member-suspect',
    caught: /suspected by all, then declared dead/,
    make: () => broken(drop('member-suspect')),
  },
  {
    what: 'never emits member-reachable',
    caught: /refuted in time/,
    make: () => broken(drop('member-reachable')),
  },
  {
    what: 'never emits member-dead',
    caught: /suspected by all, then declared dead/,
    make: () => broken(drop('member-dead')),
  },
  {
    what: 'never emits declared-dead',
    caught: /rejoins with a new incarnation/,
    make: () => broken(drop('declared-dead')),
  },
  {
    what: 'never emits member-updated',
    caught: /new metadata reaches all/,
    make: () => broken(drop('member-updated')),
  },
  {
    what: 'returns a new array from each members() call',
    caught: /the same array/,
    make: () => broken((inner) => ({ members: () => [...inner.members()] })),
  },
  {
    what: 'sorts its members in reverse',
    caught: /sorted by id/,
    make: () => broken((inner) => ({ members: () => inner.members().toReversed() })),
  },
  {
    what: 'resolves join() before it has joined',
    caught: /join rejects with ACTOR_NO_ROUTE|two members that join/,
    make: () =>
      broken((inner) => ({
        join: (seeds) => {
          inner.join(seeds).catch(() => {});
          return Promise.resolve();
        },
      })),
  },
  {
    what: 'leaves without notifying the other members',
    caught: /reported as left by all/,
    make: () => broken(() => ({ leave: () => Promise.resolve() })),
  },
  {
    what: 'accepts oversized metadata',
    caught: /oversized metadata is rejected/,
    make: () =>
      broken((inner) => ({
        setMetadata: (metadata) => {
          try {
            inner.setMetadata(metadata);
          } catch {
            return;
          }
        },
      })),
  },
  {
    what: 'ignores the abort signal of join()',
    caught: /an aborted join/,
    make: () => broken((inner) => ({ join: (seeds) => inner.join(seeds) })),
  },
  {
    what: 'does not close its watch feeds on stop',
    caught: /stop ends all/,
    make: () => broken(() => ({ stop: () => Promise.resolve() })),
  },
];

async function failures(membership: () => MembershipFactory, only: RegExp): Promise<string[]> {
  const suite = membershipSuite(() => {
    const fabric = memoryFabric();
    const crash = (address: Parameters<typeof fabric.crash>[0]): void => void fabric.crash(address);
    return Promise.resolve(
      simulatedMembers({ membership: membership(), transport: memory({ fabric }), crash }),
    );
  });
  const failed: string[] = [];
  for (const one of suite.filter(({ name }) => only.test(name)))
    await one.run().catch(() => failed.push(one.name));
  return failed;
}

describe('the membership suite', () => {
  test('the conformance suite passes a correct membership implementation', async () => {
    expect(await failures(() => broken(() => ({})), /./)).toEqual([]);
  });

  test.each(violations)('the conformance suite fails a membership that $what', async ({ make, caught }) => {
    expect(await failures(make, caught)).not.toEqual([]);
  });
});

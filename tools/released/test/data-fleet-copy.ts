// Runs today's nodes on a copy of the data of the application `fleet`.

import { afterAll, beforeAll, expect } from 'vitest';
import type { Call } from '../data/application.ts';
import type { Fixture } from '../data/fixture.ts';
import { deployFleet, type Fleet } from '../data/fleet/app.ts';
import type { ObservedFleet } from '../data/fleet/write.ts';
import { type Backend, writtenMs } from '../data/nodes.ts';
import { eventually, restore } from './data-copy.ts';

export type FleetCopy = ReturnType<typeof openFleet>;

/** Opens the copy for the enclosing suite. */
export function openFleet(
  fixture: Fixture<ObservedFleet>,
  backend: Backend,
  { afterMs, isSameServer }: { afterMs: number; isSameServer: boolean },
) {
  const { observed } = fixture;
  const calls: Call[] = [];
  let deployment: ReturnType<typeof deployFleet>;
  let fleet: Fleet;
  beforeAll(async () => {
    const location = await restore(fixture, isSameServer);
    deployment = deployFleet({ backend, location, startMs: writtenMs + afterMs }, { version: 3, calls });
    const node = await deployment.startAll();
    ({ fleet } = node);
    // A restored PostgreSQL database starts paused.
    if (!isSameServer) await node.cluster.resume();
    // A call waits only ten seconds for an owner, and the leases of the crashed nodes must expire first.
    await eventually(() => fleet.rooms.get('unused').ask.read());
  });
  afterAll(() => deployment.stop());

  // A node that stalls for longer than its lease repeats a running step with the same key, which has no second effect.
  const isFirstAttempt = (call: Call): boolean =>
    call.key === undefined || call === calls.find(({ key }) => key === call.key);
  const callsOf = (id: string): string[] =>
    calls
      .filter(isFirstAttempt)
      .flatMap(({ name }) => (name.startsWith(`${id} `) ? name.slice(id.length + 1) : []));
  const keyIn = (all: readonly Call[], name: string) => all.find((call) => call.name === name)?.key;
  return {
    observed,
    fleet: () => fleet,
    callsOf,
    /** Waits for exactly these calls without sending a message, so stored work must resume by itself. */
    expectCalls: (id: string, expected: readonly string[]) =>
      eventually(() => expect(callsOf(id)).toEqual(expected)),
    /** Waits for a step that was in progress to run again with its idempotency key. */
    expectResumed: (name: string) =>
      eventually(() => expect(keyIn(calls, name)).toBe(keyIn(observed.calls, name) ?? expect.unreachable())),
  };
}

// The conformance suite for Membership. It runs entirely in virtual time, so its long waits cost nothing.

import type { Case } from '../case.ts';
import { createCases } from '../case-definition.ts';
import { MembershipHarness } from './membership-harness.ts';
import { membershipFailureCases } from './membership-failure-suite.ts';
import type { MembershipFixture } from './membership-fixture.ts';
import { membershipJoinCases } from './membership-join-suite.ts';

/**
 * Returns the conformance suite for `Membership`.
 *
 * @example
 * const suite = membershipSuite(() => {
 *   const fabric = memoryFabric();
 *   const crash = (address: NodeAddress) => void fabric.crash(address);
 *   return Promise.resolve(simulatedMembers({ membership: gossip(), transport: memory({ fabric }), crash }));
 * });
 */
export function membershipSuite(make: () => Promise<MembershipFixture>): readonly Case[] {
  return createCases(
    [...membershipJoinCases, ...membershipFailureCases],
    async () => new MembershipHarness(await make()),
  );
}

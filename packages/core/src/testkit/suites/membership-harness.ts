// The harness of the membership suite. It creates the members of one case, and validates every member's event
// sequence at the end.

import { strict as assert } from 'node:assert';

import type { NodeId } from '../../runtime/node.ts';
import { BaseHarness, type CaseDefinition } from '../case-definition.ts';
import { incarnationKey, MembershipGrammar } from './membership-grammar.ts';
import type { MemberOptions, MembershipFixture, SimulatedMember } from './membership-fixture.ts';

/** The definition of one membership case. */
export type MembershipCase = CaseDefinition<MembershipHarness, never>;

/** Creates and tracks the members of one case. */
export class MembershipHarness extends BaseHarness<MembershipFixture> {
  readonly #members: SimulatedMember[] = [];

  async start(nodeId: NodeId, options: Omit<MemberOptions, 'nodeId'> = {}): Promise<SimulatedMember> {
    const member = await this.fixture.start({ ...options, nodeId });
    this.#members.push(member);
    return member;
  }

  async join(member: SimulatedMember, ...seeds: readonly SimulatedMember[]): Promise<void> {
    await this.settle(member.membership.join(seeds.map(({ address }) => address)));
  }

  /** Starts members, joins them, and waits until they all see each other. */
  async startCluster<Ids extends readonly NodeId[]>(
    ...nodeIds: Ids
  ): Promise<{ [At in keyof Ids]: SimulatedMember }> {
    const members: SimulatedMember[] = [];
    for (const nodeId of nodeIds) members.push(await this.start(nodeId));
    const [first, ...others] = members;
    assert.ok(first !== undefined);
    for (const member of others) await this.join(member, first);
    await this.waitForConvergence(members);
    return members as { [At in keyof Ids]: SimulatedMember };
  }

  /**
   * Waits until each member sees exactly the given members, all alive and with their current incarnations.
   */
  async waitForConvergence(members: readonly SimulatedMember[]): Promise<void> {
    const names = members
      .map(({ nodeId }) => nodeId)
      .toSorted()
      .join();
    const isConverged = (): boolean => {
      const incarnations = members
        .map(({ membership }) => incarnationKey(membership.self()))
        .toSorted()
        .join();
      return members.every(({ membership }) => {
        const seen = membership.members();
        return (
          seen.every(({ status }) => status === 'alive') &&
          seen.map(incarnationKey).toSorted().join() === incarnations
        );
      });
    };
    await this.eventually(isConverged, `${names} see each other as alive`);
  }

  async waitForEvent(observer: SimulatedMember, entry: string): Promise<void> {
    await this.eventually(() => observer.log().includes(entry), `${observer.nodeId} sees "${entry}"`);
  }

  async close(): Promise<void> {
    await this.fixture.close();
    for (const { nodeId, lives: incarnations } of this.#members) {
      for (const events of incarnations) {
        const grammar = new MembershipGrammar(nodeId);
        for (const event of events) grammar.take(event);
      }
    }
  }
}

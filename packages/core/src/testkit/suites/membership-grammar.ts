// Validates the sequence of events that a membership watcher receives.

import { strict as assert } from 'node:assert';

import type { Member, MembershipEvent } from '../../plugin/membership.ts';
import type { NodeId } from '../../runtime/node.ts';

export const incarnationKey = ({ nodeId, incarnation }: Pick<Member, 'nodeId' | 'incarnation'>): string =>
  `${nodeId}#${incarnation}`;

/** Checks that one watcher's events follow the order that `MembershipEvent` specifies. */
export class MembershipGrammar {
  readonly #observerNodeId: NodeId;
  readonly #statusByIncarnation = new Map<string, 'alive' | 'suspect' | 'over'>();
  readonly #presentNodeIds = new Set<NodeId>();

  constructor(observer: NodeId) {
    this.#observerNodeId = observer;
  }

  /**
   * Records the next event.
   * @throws an assertion error if the event is not allowed in the current state.
   */
  take(event: MembershipEvent): void {
    if (event.kind === 'declared-dead') return;
    const { kind, member } = event;
    // Skip events about the observing node itself, because each implementation may report them differently.
    if (member.nodeId === this.#observerNodeId) return;
    const name = incarnationKey(member);
    const before = this.#statusByIncarnation.get(name);
    const why = `${this.#observerNodeId} received ${kind} for ${name}, whose state was ${before ?? 'unknown'}`;
    switch (kind) {
      case 'member-up':
        assert.equal(before, undefined, why);
        assert.ok(
          !this.#presentNodeIds.has(member.nodeId),
          `${why}; an older incarnation of that node is still a member`,
        );
        this.#presentNodeIds.add(member.nodeId);
        this.#statusByIncarnation.set(name, 'alive');
        break;
      case 'member-suspect':
        assert.equal(before, 'alive', why);
        this.#statusByIncarnation.set(name, 'suspect');
        break;
      case 'member-reachable':
        assert.equal(before, 'suspect', why);
        this.#statusByIncarnation.set(name, 'alive');
        break;
      case 'member-updated':
        assert.ok(before === 'alive' || before === 'suspect', why);
        break;
      case 'member-left':
      case 'member-dead':
        assert.ok(before === 'alive' || before === 'suspect', why);
        this.#statusByIncarnation.set(name, 'over');
        this.#presentNodeIds.delete(member.nodeId);
        break;
    }
  }
}

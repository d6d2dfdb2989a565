// Tracks the steps that wait for a limit in memory, without a slot. A step is parked if the limit has offered it a slot,
// but it lacks another permit, such as its node's (`stepsMax`).
//
// A parked step gives up its slot, so that others can use it. Once it has its other permits, the step is "ready" and gets
// its tenant's next slot. Sending it back to the queue instead could starve it: each time it was offered a slot, it might
// lack the other permit again. A step that asks to wait in memory is ready from the start.

import { adjustCount } from './counts.ts';
import { tenantOfTurn } from './turn.ts';

export interface ParkedStep {
  readonly turn: string;
  readonly node: string;
  /** The step's workflow, if this limit has taken the step from its queue. */
  readonly workflow: string | undefined;
}

interface TenantSteps {
  readonly all: Set<ParkedStep>;
  readonly ready: Set<ParkedStep>;
  readonly countByWorkflow: Map<string, number>;
}

/** Steps from the queue go first, in the order in which they became ready. The others follow by their sort keys. */
const goesBefore = (later: ParkedStep, earlier: ParkedStep): boolean =>
  earlier.workflow === undefined && (later.workflow !== undefined || later.turn < earlier.turn);

export class ParkedSteps {
  readonly #steps = new Map<string, ParkedStep>();
  readonly #stepsByTenant = new Map<string, TenantSteps>();

  get isEmpty(): boolean {
    return this.#steps.size === 0;
  }

  get nodeIds(): readonly string[] {
    return [...this.#steps.values()].map(({ node }) => node);
  }

  firstReadyStep(tenant: string): ParkedStep | undefined {
    let first: ParkedStep | undefined;
    for (const step of this.#stepsByTenant.get(tenant)?.ready ?? [])
      if (first === undefined || goesBefore(step, first)) first = step;
    return first;
  }

  has(turn: string): boolean {
    return this.#steps.has(turn);
  }

  hasReadyStep(tenant: string): boolean {
    return (this.#stepsByTenant.get(tenant)?.ready.size ?? 0) > 0;
  }

  /** Returns the sort keys of the steps that are parked on a node. */
  sortKeysOnNode(node: string): readonly string[] {
    return [...this.#steps.values()].flatMap((step) => (step.node === node ? step.turn : []));
  }

  /**
   * Returns the workflows in which the tenant has at least `max` parked steps. The limit offers no slots to the tenant's
   * queued runs of those, because their steps would only be parked too.
   */
  findSaturatedWorkflows(tenant: string, max: number): ReadonlySet<string> {
    const counts = this.#stepsByTenant.get(tenant)?.countByWorkflow ?? [];
    return new Set([...counts].flatMap(([workflow, count]) => (count >= max ? workflow : [])));
  }

  add(step: ParkedStep): void {
    this.remove(step.turn);
    const tenant = tenantOfTurn(step.turn);
    const own = this.#stepsByTenant.get(tenant) ?? {
      all: new Set(),
      ready: new Set(),
      countByWorkflow: new Map(),
    };
    this.#stepsByTenant.set(tenant, own);
    this.#steps.set(step.turn, step);
    own.all.add(step);
    adjustCount(own.countByWorkflow, step.workflow, 1);
  }

  /** Marks a parked step as ready for a slot. Returns false if the step is not parked. */
  markReady(turn: string): boolean {
    const step = this.#steps.get(turn);
    if (step !== undefined) this.#stepsByTenant.get(tenantOfTurn(turn))?.ready.add(step);
    return step !== undefined;
  }

  remove(turn: string): void {
    const [step, own] = [this.#steps.get(turn), this.#stepsByTenant.get(tenantOfTurn(turn))];
    if (step === undefined || own === undefined) return;
    this.#steps.delete(turn);
    own.all.delete(step);
    own.ready.delete(step);
    adjustCount(own.countByWorkflow, step.workflow, -1);
    if (own.all.size === 0) this.#stepsByTenant.delete(tenantOfTurn(turn));
  }
}

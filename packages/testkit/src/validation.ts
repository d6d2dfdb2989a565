// Validates the fault schedule of a simulation before it starts.

import type { ActorError, NodeId } from '@actor/core';
import { type OptionRule, optionRules as rules, optionsError } from '@actor/core/plugin';
import { type Fault, faultKinds, type FaultSchedule } from '@actor/core/testkit';

/**
 * The option rule for a list of fault kinds or a fault schedule. A schedule is validated later, by
 * {@link requireSchedule}.
 */
export const faultsOptionRule: OptionRule = (value, show) =>
  Object(value) === value && 'faults' in (value as object)
    ? undefined
    : rules.listOf(rules.oneOf(...faultKinds))(value, show);

/**
 * Validates a fault schedule, which may have been read from a file.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, which names the invalid fault.
 */
export function requireSchedule(
  { faults }: FaultSchedule,
  run: { readonly nodeIds: readonly NodeId[]; readonly untilMs: number },
): void {
  if (!Array.isArray(faults)) throw invalidOptionError('faults.faults', 'must be a list');
  for (const [index, fault] of (faults as readonly Fault[]).entries()) {
    const path = `faults.faults[${index}]`;
    if (!faultKinds.includes(fault.kind))
      throw invalidOptionError(path, `has the unknown kind "${fault.kind}"`);
    const endMs = fault.atMs + fault.forMs;
    if (!(fault.atMs >= 0 && fault.forMs >= 0 && endMs <= run.untilMs)) {
      throw invalidOptionError(
        path,
        `must start and end between 0 and ${run.untilMs} ms, so that the cluster has time to heal`,
      );
    }
    for (const nodeId of nodesOf(fault)) {
      if (!run.nodeIds.includes(nodeId))
        throw invalidOptionError(path, `refers to "${nodeId}", which is not a node of this run`);
    }
  }
}

function nodesOf(fault: Fault): readonly NodeId[] {
  if ('node' in fault) return [fault.node];
  if ('groups' in fault) return fault.groups.flat();
  if (fault.kind === 'clog') return fault.to;
  return fault.kind === 'one-way' ? [...fault.from, ...fault.to] : [];
}

const invalidOptionError = (path: string, message: string): ActorError => optionsError([{ path, message }]);

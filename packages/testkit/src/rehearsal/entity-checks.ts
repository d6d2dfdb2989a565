// Has the node check one exported entity, and adds the result to the findings.

import type { ClusterManager, EntityCheck } from '@actor/cluster';
import type { ExportedEntity } from './export-sample.ts';
import { describeError, keyOf } from './findings.ts';
import { openStates } from './outcomes.ts';
import type { Rehearsal } from './context.ts';

export async function checkEntity(
  cluster: ClusterManager,
  entity: ExportedEntity,
  rehearsal: Rehearsal,
): Promise<void> {
  const { header, findings, collections } = rehearsal;
  const { type, id, version } = entity;
  try {
    const result = await cluster.checkEntity({ type, id, collections, outlines: header.outlines?.[type] });
    if (result === undefined && header.unhosted?.includes(type) === true)
      return findings.skip(`entities of ${type}, which the exporting cluster did not host either`, 1);
    if (result === undefined)
      throw new Error('The application does not host an entity type or workflow of this name with a store.');
    if (!result.hasState && version !== undefined) throw new Error('The store has lost the imported state.');
    if (result.runState === 'stuck') {
      findings.stuckBefore.add(keyOf(entity));
      return findings.skip(`runs of ${type} that were already stuck`, 1);
    }
    findings.tried[openStates.includes(result.runState ?? '') ? 'runs' : 'entities'] += 1;
    for (const add of [addRun, addFields, addViews, addReminders]) add(result, entity, rehearsal);
    if (result.refusal !== undefined)
      findings.add({ kind: 'changed-state', type, id, message: result.refusal });
    if (result.indexLists === undefined) return;
    const lists = ['id', ...result.indexLists.map((list) => list.join(' + '))].join(', ');
    findings.skip(`queries of ${type}, whose index has only these lists: ${lists}`);
  } catch (error) {
    findings.tried.entities += 1;
    findings.add({ kind: 'unreadable', ...entity, ...describeError(error) });
  }
}

function addRun({ run, mismatch }: EntityCheck, { type, id }: ExportedEntity, rehearsal: Rehearsal): void {
  const { findings, outcomes } = rehearsal;
  if (run !== undefined) outcomes.addStoredRun(run);
  if (mismatch !== undefined)
    findings.add({
      kind: 'stuck',
      type,
      id,
      step: mismatch.step,
      code: 'WORKFLOW_CHANGED',
      message: mismatch.why,
    });
  for (const at of run?.unknownMessages ?? []) {
    const message = `The run has accepted the message "${at}" and not yet read it, but its protocol has no such message.`;
    findings.suspect({ kind: 'unread-message', type, id, at, message });
  }
}

function addFields({ fields = [] }: EntityCheck, entity: ExportedEntity, rehearsal: Rehearsal): void {
  const { findings, optionalFields } = rehearsal;
  for (const { kind, path: at, found, isCertain } of fields) {
    const name = at === '' || at.startsWith('[') ? `${entity.type}${at}` : `${entity.type}.${at}`;
    const covers = (field: string): boolean =>
      name === field || name.startsWith(`${field}.`) || name.startsWith(`${field}[`);
    if (optionalFields.some(covers)) continue;
    const advice = {
      'missing-field': 'Add a migrate step that sets this field of the initial state. If a state may lack it',
      'changed-type': `The state has ${found}. Add a migrate step that converts it. If both types are valid`,
      'lost-value': `A migration has set this to ${found}. Check the names that it reads. If that value is valid`,
    }[kind];
    const problem = { kind, ...entity, at, message: `${advice}, add "${name}" to optionalFields.` };
    if (isCertain) findings.add(problem);
    else findings.suspect(problem);
  }
}

function addViews({ views = [] }: EntityCheck, entity: ExportedEntity, { findings }: Rehearsal): void {
  for (const { name: at, outcome, error } of views)
    if (outcome === 'failed') findings.add({ kind: 'view', ...entity, at, ...describeError(error) });
    else if (outcome === 'skipped')
      findings.skip(`the view "${at}" of ${entity.type}, which may need parameters or a user`);
}

function addReminders(
  { reminders = [] }: EntityCheck,
  { type, id }: ExportedEntity,
  rehearsal: Rehearsal,
): void {
  const { findings, outcomes } = rehearsal;
  for (const { name, message: at, dueMs, error } of reminders) {
    if (dueMs === undefined) findings.skip(`reminders of ${type} that had already failed`, 1);
    else outcomes.addStoredReminder({ type, id, name, message: at }, dueMs);
    if (error === undefined) continue;
    const { code, message: why } = describeError(error);
    findings.add({
      kind: 'reminder',
      type,
      id,
      at,
      code,
      message: `The reminder "${name}" can't be delivered: ${why}`,
    });
  }
}

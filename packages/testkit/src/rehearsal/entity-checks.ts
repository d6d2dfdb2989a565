// Checks each entity twice: as it was exported, and at the end if the run has written it. An entity that the sample lacks
// is imported and checked when the node first reads its key, so no code ever sees it empty.

import type { ClusterManager, EntityCheck, EntityCheckRequest } from '@actor/cluster';
import { systemRuntime } from '@actor/core';
import { kindOfValue, type ReplayedRun } from '@actor/core/internal';
import type { Rehearsal } from './context.ts';
import { addCount, DataChanges } from './data-changes.ts';
import type { ExportedEntity } from './entity-reserve.ts';
import { toImportRequest } from './export-sample.ts';
import { describeError, keyOf } from './findings.ts';
import { openStates } from './outcomes.ts';
import type { RehearsalData } from './report.ts';
import { asFields, depthMax, forEachLeaf, joinPath, type ValuePair } from './value-pairs.ts';

type Data = NonNullable<EntityCheck['data']>;

/** An entity that the node has read, and the result of its first check. A new entity has none. */
interface SeenEntity extends ExportedEntity {
  first?: Pick<EntityCheck, 'revision' | 'data'> | 'unusable';
  /** Resolves once the entity has been imported, if the sample lacked it. */
  importing?: Promise<void> | undefined;
  /** How often each message has reached its handler. */
  deliveries?: Map<string, number>;
  /** The messages of the reminders that have fired. */
  reminders?: Set<string>;
}

export class EntityChecks {
  /** The runs that are open at the end, and have steps to undo. */
  readonly undoable: ReplayedRun[] = [];
  readonly sampled: readonly SeenEntity[];
  readonly #rehearsal: Rehearsal;
  readonly #getNode: () => ClusterManager;
  readonly #seen = new Map<string, SeenEntity>();
  readonly #changesByType = new Map<string, DataChanges>();
  /** The fields at which the export differs from the initial state, as `type.path`. Handlers may do so too. */
  readonly #variableFields = new Set<string>();
  /** The key of the entity that the calling code is importing. */
  readonly #importedKey = systemRuntime().asyncContext<string>();

  constructor(rehearsal: Rehearsal, getNode: () => ClusterManager) {
    this.#rehearsal = rehearsal;
    this.#getNode = getNode;
    this.sampled = rehearsal.entities;
    for (const entity of this.sampled) this.#seen.set(keyOf(entity), entity);
  }

  get seen(): readonly SeenEntity[] {
    return [...this.#seen.values()];
  }

  async beforeRead(key: string): Promise<void> {
    if (this.#importedKey.get() === key) return;
    const slash = key.indexOf('/');
    if (this.#seen.has(key) || slash < 0) return this.#seen.get(key)?.importing;
    const { header, reserve } = this.#rehearsal;
    const { entity, records } = reserve.take(key) ?? {};
    const seen: SeenEntity = {
      type: key.slice(0, slash),
      id: key.slice(slash + 1),
      version: entity?.version,
    };
    this.#seen.set(key, seen);
    if (records === undefined) return;
    // An import records its progress under its id, and these don't come in the order of the file.
    const request = toImportRequest(`${header.exportId}-${records[0]?.position}`, records);
    await (seen.importing = this.#importedKey.run(key, () => this.checkFirst(seen, request)));
  }

  countDelivery(key: string, message: string): void {
    const entity = this.#seen.get(key);
    if (entity !== undefined) addCount((entity.deliveries ??= new Map()), message, 1);
  }

  markReminded(key: string, message: string): void {
    const entity = this.#seen.get(key);
    if (entity !== undefined) (entity.reminders ??= new Set()).add(message);
  }

  async checkFirst(entity: SeenEntity, request?: EntityCheckRequest['import']): Promise<void> {
    const { header, findings, outcomes } = this.#rehearsal;
    const { type, id, version } = entity;
    entity.first = 'unusable';
    try {
      const result = await this.#check(entity, { import: request });
      if (result === undefined && header.unhosted?.includes(type) === true)
        return findings.skip(`entities of ${type}, which the exporting cluster did not host either`, 1);
      if (result === undefined)
        throw new Error(
          'The application does not host an entity type or workflow of this name with a store.',
        );
      const { revision, library, data, run, refusal, indexLists, reminders = [] } = result;
      if ((data ?? run) === undefined && version !== undefined)
        throw new Error('The store has lost the imported state.');
      if (run?.state === 'stuck') {
        findings.stuckBefore.add(keyOf(entity));
        return findings.skip(`runs of ${type} that were already stuck`, 1);
      }
      const isOpenRun = openStates.includes(run?.state ?? '');
      findings.tried[isOpenRun ? 'runs' : 'entities'] += 1;
      // The last check must replay an open run, and compute the views of an entity that has not been started.
      const mustRepeat = isOpenRun || request !== undefined;
      entity.first = { revision: mustRepeat ? '' : revision, data: data && { ...data, migrated: [] } };
      if (run !== undefined) outcomes.addStoredRun(run);
      for (const { name, message, dueMs } of reminders)
        if (dueMs === undefined) findings.skip(`reminders of ${type} that had already failed`, 1);
        else outcomes.addStoredReminder({ type, id, name, message }, dueMs);
      if (refusal !== undefined) findings.add({ kind: 'changed-state', type, id, message: refusal });
      if (data !== undefined && library === undefined) this.#checkExportedData(entity, data);
      addFailures(result, entity, this.#rehearsal);
      if (indexLists === undefined || library !== undefined) return;
      const lists = ['id', ...indexLists.map((list) => list.join(' + '))].join(', ');
      findings.skip(`queries of ${type}, whose index has only these lists: ${lists}`);
    } catch (error) {
      findings.tried.entities += 1;
      findings.add({ kind: 'unreadable', type, id, version, ...describeError(error) });
    }
  }

  async checkLast(entity: SeenEntity): Promise<void> {
    await entity.importing;
    const { type, id, version, first } = entity;
    if (first === 'unusable') return;
    try {
      const result = await this.#check(entity, { revision: first?.revision });
      if (result === undefined) return;
      const { revision, library, run, replay } = result;
      if (run?.state !== 'stuck') addFailures(result, entity, this.#rehearsal);
      if (replay !== undefined && replay.undos.length > 0) this.undoable.push(replay);
      const isWritten = revision !== first?.revision;
      const [before, after] = [first?.data, isWritten ? result.data : first.data];
      // The messages and fields of a package's type mean nothing to the application.
      const isOwn = library === undefined;
      for (const [message, count] of (isOwn && entity.deliveries) || [])
        addCount(this.#changesOf(type).deliveries, message, count);
      if ((before ?? after) === undefined || library === 'helper') return;
      const { entities, run: fields, unchangedAfter } = this.#changesOf(type);
      const pairs = toPairs(before, after);
      const hasChanged = (isOwn ? fields : new DataChanges().run).add(pairs);
      entities.stored += Number(before !== undefined);
      if (before === undefined) entities.created += 1;
      else if (after === undefined) entities.deleted += 1;
      else if (hasChanged) entities.changed += 1;
      else if (isOwn) for (const message of entity.reminders ?? []) addCount(unchangedAfter, message, 1);
      if (isOwn && isWritten && after !== undefined) this.#checkWrittenData(entity, after, pairs);
    } catch (error) {
      this.#rehearsal.findings.add({ kind: 'unreadable', type, id, version, ...describeError(error) });
    }
  }

  report(): readonly RehearsalData[] {
    const all = Array.from(this.#changesByType, ([type, changes]) => changes.report(type));
    return all.sort((a, b) => (a.type < b.type ? -1 : 1));
  }

  #check({ type, id }: ExportedEntity, more: Partial<EntityCheckRequest>): Promise<EntityCheck | undefined> {
    const { header, collections = [] } = this.#rehearsal;
    return this.#getNode().checkEntity({ type, id, collections, outlines: header.outlines?.[type], ...more });
  }

  #changesOf(type: string): DataChanges {
    const changes = this.#changesByType.get(type) ?? new DataChanges();
    this.#changesByType.set(type, changes);
    return changes;
  }

  #checkExportedData(entity: ExportedEntity, { state, initial, items, migrated, changedPaths }: Data): void {
    const { findings, collections } = this.#rehearsal;
    const { type, id } = entity;
    const pairs = migrated.map(({ path, before, after }): ValuePair => {
      return { path, before: [before], after: [after], initial: path === '' ? [initial] : [] };
    });
    this.#changesOf(type).migrations.add(pairs);
    const differences = compareWithInitial(state, initial);
    const unset = findLostValues({ path: '', before: [], after: [state], initial: [initial] });
    for (const { path } of [...differences, ...unset.filter(({ found }) => found === 'undefined')])
      this.#variableFields.add(`${type}.${path}`);
    // If the exporting code had the same initial value and the same difference, the field is optional or a union.
    const exported = compareWithInitial(migrated[0]?.path === '' ? migrated[0].before : state, initial);
    const isNew = ({ path, found }: FieldIssue): boolean =>
      changedPaths?.some((changed) => changed === '' || isWithin(path, changed)) !== false ||
      !exported.some((one) => one.path === path && one.found === found);
    this.#addIssues(entity, 'A migration', [...differences.filter(isNew), ...pairs.flatMap(findLostValues)]);
    for (const [at, { size }] of items) {
      const message = `The export has items in "${at}", which the option "collections" lacks. A renamed collection starts empty. If the application still declares this one, or has dropped it on purpose, add it to that option.`;
      if (collections === undefined)
        findings.skip(`the migration of items in "${at}" of ${type}, without the option "collections"`, size);
      else if (collections.every(({ name }) => name !== at))
        findings.add({ kind: 'collection', type, id, at, message });
    }
  }

  /** Handlers often store a nested union or an `undefined` on purpose, so only the certain issues count. */
  #checkWrittenData(entity: ExportedEntity, { state, initial }: Data, pairs: readonly ValuePair[]): void {
    const isExpected = ({ path, kind, found }: FieldIssue): boolean =>
      (kind !== 'lost-value' || found === 'undefined') && this.#variableFields.has(`${entity.type}.${path}`);
    const all = [...compareWithInitial(state, initial), ...pairs.flatMap(findLostValues)];
    const issues = all.filter((issue) => issue.isCertain && !isExpected(issue));
    this.#addIssues(entity, 'The run', issues);
  }

  #addIssues({ type, id, version }: ExportedEntity, author: string, issues: readonly FieldIssue[]): void {
    const { findings, optionalFields } = this.#rehearsal;
    const step = author === 'The run' ? 'Check the handlers that it has called' : 'Add a migrate step for it';
    for (const { kind, path: at, found } of new Map(issues.map((one) => [one.path, one])).values()) {
      const name = at === '' || at.startsWith('[') ? `${type}${at}` : `${type}.${at}`;
      if (optionalFields.some((field) => isWithin(name, field))) continue;
      const advice = {
        'missing-field': `The state lacks this field of the initial state. ${step}. If a state may lack it`,
        'changed-type': `The state has ${found}. ${step}. If both types are valid`,
        'lost-value': `${author} has set this to ${found}. Check the names that it reads. If that value is valid`,
      }[kind];
      findings.add({ kind, type, id, version, at, message: `${advice}, add "${name}" to optionalFields.` });
    }
  }
}

const isWithin = (path: string, outer: string): boolean =>
  path === outer || path.startsWith(`${outer}.`) || path.startsWith(`${outer}[`);

/** Pairs the state and each collection. */
function toPairs(before: Data | undefined, after: Data | undefined): readonly ValuePair[] {
  const pair = (path: string, read: (data: Data) => unknown, initial: ValuePair['initial']): ValuePair => {
    return { path, before: before ? [read(before)] : [], after: after ? [read(after)] : [], initial };
  };
  const names = new Set([...(before?.items.keys() ?? []), ...(after?.items.keys() ?? [])]);
  return [
    pair('', ({ state }) => state, [(after ?? before)?.initial]),
    ...Array.from(names, (name) => pair(name, ({ items }) => items.get(name) ?? new Map(), [])),
  ];
}

/** Adds what the node has found out about a run, the views and the reminders. */
function addFailures(result: EntityCheck, { type, id, version }: ExportedEntity, rehearsal: Rehearsal): void {
  const { findings, outcomes } = rehearsal;
  const { run, replay, library, views = [], reminders = [] } = result;
  if (replay?.mismatch !== undefined) {
    const { step, why: message } = replay.mismatch;
    findings.add({ kind: 'stuck', type, id, step, code: 'WORKFLOW_CHANGED', message });
  }
  for (const step of replay?.undos ?? []) outcomes.addUndo({ type, id, step });
  for (const at of run?.unknownMessages ?? []) {
    const message = `The run has accepted the message "${at}" and not yet read it, but its protocol has no such message.`;
    findings.add({ kind: 'unread-message', type, id, at, message });
  }
  for (const { name: at, outcome, error } of views)
    if (outcome === 'failed') findings.add({ kind: 'view', type, id, version, at, ...describeError(error) });
    else if (outcome === 'skipped' && library === undefined)
      findings.skip(`the view "${at}" of ${type}, which may need parameters or a user`);
  for (const { name, message: at, error } of reminders) {
    if (error === undefined) continue;
    const { code, message: why } = describeError(error);
    const message = `The reminder "${name}" can't be delivered: ${why}`;
    findings.add({ kind: 'reminder', type, id, at, code, message });
  }
}

/** A place in an entity's data that the new code may not expect. */
interface FieldIssue {
  readonly kind: 'missing-field' | 'changed-type' | 'lost-value';
  /** Such as `wallet.coins` or `items[].price`. */
  readonly path: string;
  /** Describes the value that was found, such as `NaN` or `string instead of number`. */
  readonly found: string;
  /** True for a top-level field. For a lost value, true unless it is an `undefined` that the initial state doesn't rule out. */
  readonly isCertain: boolean;
}

/**
 * Finds the values that a deploy would lose: by comparing a state with the initial state, and the result of a migration
 * or of the run with its input. It does no I/O.
 *
 * Returns the fields that the initial state has at any depth, and that `state` lacks or has with another type.
 */
function compareWithInitial(state: unknown, initial: unknown, path = '', depth = 0): FieldIssue[] {
  const [actual, expected] = [kindOfValue(state), kindOfValue(initial)];
  if (depth > depthMax || [actual, expected].some((type) => ['null', 'undefined', 'opaque'].includes(type)))
    return [];
  if (actual !== expected)
    return [{ kind: 'changed-type', path, found: `${actual} instead of ${expected}`, isCertain: depth <= 1 }];
  const fields = asFields(state) ?? {};
  return Object.entries(asFields(initial) ?? {}).flatMap(([name, part]): FieldIssue[] =>
    part === undefined || Object.hasOwn(fields, name)
      ? compareWithInitial(fields[name], part, joinPath(path, name), depth + 1)
      : [{ kind: 'missing-field', path: joinPath(path, name), found: 'nothing', isCertain: depth === 0 }],
  );
}

/** Returns the paths with an `undefined`, `NaN` or invalid date that neither the earlier data nor the initial state has. */
function findLostValues(pair: ValuePair): FieldIssue[] {
  const issues = new Map<string, FieldIssue>();
  const earlier = new Set<string>();
  forEachLeaf(pair, ({ path, before, after, initial }) => {
    const [had, found, declared] = [before, after, initial].map((slot) => slot.map(describeLoss)[0]);
    if (had !== undefined) earlier.add(`${had} ${path}`);
    if (found === undefined || found === declared) return;
    const isCertain = after[0] !== undefined || (initial[0] ?? null) !== null;
    issues.set(`${found} ${path}`, { kind: 'lost-value', path, found, isCertain });
  });
  return [...issues].flatMap(([key, issue]) => (earlier.has(key) ? [] : issue));
}

function describeLoss(value: unknown): string | undefined {
  if (value === undefined || Number.isNaN(value)) return String(value);
  return kindOfValue(value) === 'date' && Number.isNaN(Number(value)) ? 'an invalid date' : undefined;
}

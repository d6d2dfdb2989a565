// Describes the current state of one entity for the console. This never activates the entity, takes ownership
// of its stored state or waits for its handler, so an entity that hangs can be described too.

import type { StoredState } from '@actor/core/plugin';
import type { StateFormat } from '../../entity-engine/persistence/state-format.ts';
import type { HostedEntityType } from './hosted-entity-type.ts';
import { invalidFieldError } from './outbox-messages.ts';
import type { EntityDescription, ConsoleRequest } from './questions.ts';

const queuedMessagesMax = 20;
const runIdsMax = 100;
const wholeStateMaxChars = 1_000_000;
const briefStateMaxChars = 1_000;

export async function describeEntity(
  hosted: HostedEntityType,
  { id, isWhole, isBrief }: ConsoleRequest<'entity'>,
): Promise<EntityDescription> {
  const maxChars = isWhole === true ? wholeStateMaxChars : isBrief === true ? briefStateMaxChars : undefined;
  const { filter, entities } = hosted;
  const ref = entities.get(id);
  const saved = await describeSavedState(hosted, id, maxChars);
  const nodeId = hosted.ownerOf(ref);
  const activation = hosted.findActivation(id);
  const view = activation?.actor?.peek(queuedMessagesMax);
  const common = { nodeId, ...saved, waiting: (activation?.waiting ?? 0) + (view?.waiting ?? 0), next: [] };
  if (activation === undefined)
    return { ...common, status: nodeId === hosted.nodeId ? 'unloaded' : 'unknown' };
  if (view === undefined) return { ...common, status: 'loading' };
  return {
    ...common,
    status: activation.isEnding ? 'ending' : 'loaded',
    inHand: view.inHand && filter.showMessage(view.inHand),
    next: view.next.map((message) => filter.showMessage(message)),
    live: filter.showState(() => view.state, maxChars),
  };
}

export async function listUndoingRuns(
  hosted: HostedEntityType,
  { ids }: ConsoleRequest<'undoingRuns'>,
): Promise<readonly string[]> {
  if (!Array.isArray(ids) || ids.length > runIdsMax || ids.some((id) => typeof id !== 'string'))
    throw invalidFieldError('ids', `must be a list of at most ${runIdsMax} ids`);
  const states = await Promise.all(
    ids.map((id: string) => describeSavedState(hosted, id, briefStateMaxChars)),
  );
  return (ids as readonly string[]).filter((_, index) => states[index]?.run?.isUndoing === true);
}

async function describeSavedState(
  hosted: HostedEntityType,
  id: string,
  maxChars?: number,
): Promise<Pick<EntityDescription, 'saved' | 'version' | 'run'>> {
  const { filter } = hosted;
  const read = await readStoredEntity(hosted, id);
  if ('why' in read) return { saved: read, version: 0 };
  const { format, value, events, fence } = read;
  const isEmpty = events.length === 0 && (value === undefined || format.decodeTombstone(value) !== undefined);
  const { version } = fence;
  if (isEmpty) return { saved: { why: 'No state has been saved.' }, version };
  let state: unknown;
  const saved = filter.showState(() => (state = rebuildState(hosted, id, read)), maxChars);
  const run = state === undefined ? undefined : hosted.config.hooks?.outlineRun?.(state, id);
  return {
    saved,
    version,
    ...(run && { run: filter.isUnredacted ? run : { state: run.state, isUndoing: run.isUndoing } }),
  };
}

export type StoredEntity = StoredState & { readonly format: StateFormat };

/** Reads the stored state of an entity, or returns the reason why this node can't read it. Never rejects. */
export async function readStoredEntity(
  hosted: HostedEntityType,
  id: string,
): Promise<StoredEntity | { readonly why: string }> {
  const { config, persistence, entities, nodeId } = hosted;
  if (persistence === undefined)
    return { why: 'This entity type has no store, so its state is not persisted.' };
  const { store, format } = persistence;
  const { read } = store;
  if (store.scope === 'node' && hosted.ownerOf(entities.get(id)) !== nodeId)
    return {
      why: 'The state is stored only on the node that owns the entity, and that node is not responding.',
    };
  try {
    return { ...(await read(`${config.name}/${id}`)), format };
  } catch (error) {
    return { why: `Failed to read from the store: ${hosted.filter.showError(error)}` };
  }
}

/**
 * Returns the state that the entity would have after a reactivation. Throws if application code throws, or if the stored version is
 * unsupported.
 */
export function rebuildState(
  { config }: HostedEntityType,
  id: string,
  { format, value, events }: Omit<StoredEntity, 'fence'>,
): unknown {
  format.requireReadable(value === undefined ? events : [value, ...events]);
  if (events.length > 0) format.requireApply();
  const initial = (): unknown => copyIfSerializable(config.actor.definition.state?.(config.args(id)), format);
  return format.replay(value, events, initial, { id }).state;
}

/**
 * Returns a copy of an initial state, or the state itself if it can't be serialized. The initial state may
 * share objects with the active entity through `args`, and replaying events must not modify those objects.
 */
function copyIfSerializable(state: unknown, format: StateFormat): unknown {
  try {
    return format.copyState(state);
  } catch {
    // The state is not serializable, which is allowed for an entity that persists only events.
    return state;
  }
}

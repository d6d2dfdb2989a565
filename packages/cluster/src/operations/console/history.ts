// Builds the event history of one entity, with the state changes that each event made. It replays the application's `apply` on a copy of
// the state, and yields regularly so that the node stays responsive. The history is complete if the store retains events, and otherwise
// starts at the last snapshot.

import { ActorError } from '@actor/core';
import { yieldIfDue } from '@actor/core/internal';
import { readStoredEntity, rebuildState, type StoredEntity } from './describe-entity.ts';
import type { HostedEntityType } from './hosted-entity-type.ts';
import type { ConsoleRequest, EntityHistory, HistoryStep, Shown, ShownState } from './questions.ts';
import { isPlainObject } from './display-json.ts';

const eventsPerPageMax = 50;
const changesPerEventMax = 20;
const changeMaxChars = 400;
/** The maximum number of events to replay. A longer history is shown from the last snapshot. */
const replayedEventsMax = 100_000;
const eventsMaxBytes = 32 * 1024 * 1024;

interface RecordedEvent {
  readonly event: Uint8Array;
  readonly recordedMs?: number;
}

export async function readHistory(
  hosted: HostedEntityType,
  question: ConsoleRequest<'history'>,
): Promise<EntityHistory> {
  const { id, before = Infinity, limit = eventsPerPageMax } = question;
  if (!(before >= 1 && limit >= 1))
    throw new ActorError('ACTOR_CONFIG_INVALID', '"before" and "limit" must be at least 1.');
  const stored = await readStoredEntity(hosted, id);
  if ('why' in stored) return { since: 'saved', steps: [], after: stored };
  const retained = await readRetainedEvents(hosted, id, stored.fence.version);
  const isComplete = Array.isArray(retained);
  const all: readonly RecordedEvent[] = isComplete ? retained : stored.events.map((event) => ({ event }));
  const events = all.slice(0, before - 1);
  const origin = { ...stored, value: isComplete ? undefined : stored.value, events: [] };
  const { steps, after, fault } = await replayEvents(
    hosted,
    id,
    origin,
    events,
    Math.min(limit, eventsPerPageMax),
  );
  const saved = (): ShownState => hosted.filter.showState(() => rebuildState(hosted, id, stored));
  const divergesFromSavedState =
    isComplete && events.length === all.length && all.length > 0 && !isSameJson(after, saved());
  const caveat =
    fault ??
    (divergesFromSavedState
      ? 'Replaying the events does not produce the saved state. The state was also changed without an event, or existed before keepEvents was enabled.'
      : retained === 'too-many'
        ? 'The entity has too many events to replay, so the history starts at its last snapshot.'
        : undefined);
  return { since: isComplete ? 'start' : 'saved', steps, after, caveat };
}

/** Reads all retained events up to the given version. Returns undefined if the store doesn't retain events. */
async function readRetainedEvents(
  { persistence, config }: HostedEntityType,
  id: string,
  version: number,
): Promise<RecordedEvent[] | 'too-many' | undefined> {
  const read = persistence?.store.eventsOf;
  if (read === undefined) return undefined;
  const all: RecordedEvent[] = [];
  for (let after = 0, bytes = 0; after < version;) {
    const page = await read(`${config.name}/${id}`, after);
    for (const recorded of page) {
      if (recorded.version <= version) all.push(recorded);
      bytes += recorded.event.length;
    }
    if (all.length > replayedEventsMax || bytes > eventsMaxBytes) return 'too-many';
    after = Math.max(after + 1, page.at(-1)?.version ?? version);
  }
  return all;
}

/**
 * Replays the events. Stops and reports the error if the application can't apply one.
 * @param limit - the number of most recent events to return as steps
 */
async function replayEvents(
  hosted: HostedEntityType,
  id: string,
  origin: StoredEntity,
  events: readonly RecordedEvent[],
  limit: number,
): Promise<Pick<EntityHistory, 'steps' | 'after'> & { readonly fault?: string }> {
  const { filter, runtime } = hosted;
  const { format } = origin;
  const steps: HistoryStep[] = [];
  let state: unknown;
  let last: ShownState | undefined;
  let number = 0;
  const showState = (): ShownState => filter.showState(() => state);
  try {
    state = rebuildState(hosted, id, origin);
    for (const { event: bytes, recordedMs: atMs } of events) {
      number += 1;
      const previous = number > events.length - limit ? (last ?? showState()) : undefined;
      format.requireReadable([bytes]);
      state = format.applyEvent(state, bytes);
      if (previous !== undefined) {
        last = showState();
        const event = format.decodeEvent(bytes);
        steps.push({
          number,
          atMs,
          name: eventName(event),
          event: filter.showValue(event),
          ...diffStates(previous, last),
        });
      }
      await yieldIfDue(runtime);
    }
  } catch (error) {
    const fault = `The application failed to ${number === 0 ? 'load the initial state' : `apply event ${number}`}: ${filter.showError(error)}`;
    return { steps, after: { why: fault }, fault };
  }
  return { steps, after: last ?? showState() };
}

function diffStates(before: ShownState, after: ShownState): Pick<HistoryStep, 'changes' | 'isCut'> {
  if (!('state' in before && 'state' in after)) return { changes: [], isCut: true };
  const found: HistoryStep['changes'][number][] = [];
  const truncate = (value: unknown): unknown => {
    const text = JSON.stringify(value) as string | undefined;
    return text === undefined || text.length <= changeMaxChars
      ? value
      : { $opaque: `${text.slice(0, changeMaxChars)}…` };
  };
  for (const change of diffValues(before.state, after.state)) {
    if (found.length === changesPerEventMax) return { changes: found, isCut: true };
    found.push({
      path: change.path.slice(0, changeMaxChars),
      before: truncate(change.before),
      after: truncate(change.after),
    });
  }
  // A `$more` marker means that the state was truncated for display. The truncated part was not compared, so
  // more changes may exist.
  return { changes: found, isCut: JSON.stringify(after).includes('{"$more":') };
}

/**
 * Returns the `type` or `kind` field of an event, as a label for the console. The event's `name` field is
 * never used, because it may contain personal data.
 */
function eventName(event: unknown): string | undefined {
  const name = isPlainObject(event) ? (event['type'] ?? event['kind']) : undefined;
  return typeof name === 'string' && /^[A-Za-z$][\w.:-]{0,63}$/.test(name) ? name : undefined;
}

type Change = HistoryStep['changes'][number];

/** Yields the differences in field order. It is lazy, so the caller can stop at any limit. */
export function* diffValues(before: Shown, after: Shown, path = ''): Generator<Change> {
  if (isSameJson(before, after)) return;
  const [beforeItems, afterItems] = [childrenOf(before), childrenOf(after)];
  if (Array.isArray(before) && Array.isArray(after)) yield* diffArrays(before, after, path);
  else if (beforeItems === undefined || afterItems === undefined) yield { path, before, after };
  else
    for (const segment of new Set([...beforeItems.keys(), ...afterItems.keys()]))
      yield* diffValues(
        beforeItems.get(segment),
        afterItems.get(segment),
        path === '' ? segment.replace(/^\./, '') : path + segment,
      );
}

/** Compares two arrays. An inserted or removed item counts as one change, although the later items shift. */
function* diffArrays(before: readonly Shown[], after: readonly Shown[], path: string): Generator<Change> {
  const shortest = Math.min(before.length, after.length);
  let [head, tail] = [0, 0];
  while (head < shortest && isSameJson(before[head], after[head])) head += 1;
  while (head + tail < shortest && isSameJson(before.at(-1 - tail), after.at(-1 - tail))) tail += 1;
  const [beforeItems, afterItems] = [
    before.slice(head, before.length - tail),
    after.slice(head, after.length - tail),
  ];
  for (let at = 0; at < Math.max(beforeItems.length, afterItems.length); at += 1)
    yield* diffValues(beforeItems[at], afterItems[at], `${path}[${head + at}]`);
}

/** Returns the children of an object, map or set, keyed by path segment. Returns undefined for any other value. */
function childrenOf(value: Shown): ReadonlyMap<string, Shown> | undefined {
  if (!isPlainObject(value)) return undefined;
  const keys = Object.keys(value);
  const segment = (key: Shown): string => `[${JSON.stringify(key)}]`;
  if (keys.length !== 1 || keys[0]?.startsWith('$') !== true)
    return new Map(keys.map((key) => [/^[\w$]+$/.test(key) ? `.${key}` : segment(key), value[key]]));
  const { $map, $set } = value as { $map?: readonly Shown[]; $set?: readonly Shown[] };
  if ($set !== undefined) return new Map($set.map((item) => [segment(item), item]));
  return (
    $map && new Map($map.map((item) => (Array.isArray(item) ? [segment(item[0]), item[1]] : ['…', item])))
  );
}

const isSameJson = (a: Shown, b: Shown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);

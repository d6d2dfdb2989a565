// Decides which entity types an export covers, and opens a snapshot of each of their stores that has one.

import { isActorError, type Runtime, type StateStore } from '@actor/core';
import { retry, type StateIndex } from '@actor/core/plugin';
import type { StoreAdapter } from '../../entity-engine/persistence/store-adapter.ts';
import type { MemberReports } from './member-reports.ts';
import type { ExportPage, ExportRequest, TransferScope } from './requests.ts';
import {
  type ExportedType,
  type ListedType,
  readKey,
  requireCompleteIndex,
  type StoredType,
  transferRefused,
} from './stored-type.ts';
import { findUnhostedTypes } from './unhosted-types.ts';

export interface ExportSource {
  readonly request: ExportRequest;
  /** All types that the export can read, by name. */
  readonly types: ReadonlyMap<string, ExportedType>;
  /** The types that are exported as a whole. It is empty if the request selects one entity. */
  readonly listed: readonly ListedType[];
  /** The names of the listed types that no node hosts, if there are any. */
  readonly unhostedTypes: readonly string[] | undefined;
  readonly outlines: ExportPage['outlines'];
  /** The types that only other nodes host, if the export must know which messages they have handled. */
  readonly typesElsewhere: readonly string[];
  /** The snapshots to scan for damage, which cover the stores of the listed types. */
  readonly scanned: readonly StoreAdapter[];
  readonly isConsistent: boolean;
  /** Says which data the export can't include. The readers add to it. */
  readonly warnings: string[];
  /** Releases the snapshots. It never rejects. */
  release(): Promise<void>;
}

export interface ExportSourceOptions {
  readonly scope: TransferScope;
  readonly reports: MemberReports;
  readonly request: ExportRequest;
  readonly shardCountOf: (type: string) => number | undefined;
  /** The monotonic time until which the export waits for a store that holds too many snapshots. */
  readonly untilMs: number;
}

const snapshotRetryMaxMs = 100;

/** Replicated stores with the same group have the same data. */
const dataOf = (store: StoreAdapter): unknown => store.group ?? store;

export async function openExportSource(options: ExportSourceOptions): Promise<ExportSource> {
  const { scope, reports, request, shardCountOf, untilMs } = options;
  const { runtime, isInMaintenance } = scope;
  // The check comes before the snapshot, which would lack a state that gets its id in between.
  const indexes = new Map<string, StateIndex>();
  for (const type of selectTypes(scope, request))
    if (request.id === undefined) indexes.set(type.name, await requireCompleteIndex(type));
  const stores = new Map(
    Array.from(scope.types.values(), ({ typeStore: { store } }) => [dataOf(store), store]),
  );
  const snapshots = new Map<unknown, StoreAdapter | undefined>();
  const release = async (): Promise<void> =>
    void (await Promise.allSettled(Array.from(snapshots.values(), async (one) => one?.stop())));
  try {
    for (const [data, store] of stores)
      snapshots.set(
        data,
        await (stores.size === 1 ? awaitSnapshot(store, runtime, untilMs) : trySnapshot(store)),
      );
    const types = new Map<string, ExportedType>();
    for (const [name, type] of scope.types) {
      const snapshot = snapshots.get(dataOf(type.typeStore.store));
      const typeStore = snapshot === undefined ? type.typeStore : type.typeStore.withStore(snapshot);
      types.set(name, { ...type, typeStore, isFixed: isInMaintenance || snapshot !== undefined });
    }
    const hosted = [...types.values()].flatMap((type) => {
      const index = indexes.get(type.name);
      return index === undefined ? [] : { ...type, index: type.typeStore.store.index ?? index };
    });
    const neighbors = request.type === undefined ? hosted : [];
    const { unhosted, warnings } = await findUnhostedTypes(neighbors, request, shardCountOf);
    for (const type of [...hosted, ...unhosted])
      if ((await readKey(type, type.typeStore.importMarker.key)).value !== undefined)
        warnings.push(`An import of "${type.name}" is unfinished, so the store has only a part of its data.`);
    // The helper types are listed too. Other parts are known only from each entity's state.
    if (request.type !== undefined && hosted.length === 1 && hosted[0]?.config.parts !== undefined)
      warnings.push(
        `The file lacks the parts that entities of "${request.type}" have in other types. Export all types, or one id.`,
      );
    for (const type of unhosted) types.set(type.name, type);
    const outlines: Record<string, unknown> = {};
    for (const { name, typeStore } of request.id === undefined ? hosted : types.values())
      outlines[name] = await typeStore.record.readOutlines();
    const [only, ...others] = snapshots.values();
    const isOneSnapshot =
      only !== undefined &&
      others.length + scope.typesElsewhere.length === 0 &&
      (only.scope === 'cluster' || reports.all.slice(1).every((report) => report.types.length === 0));
    const listedStores = [...scope.types].flatMap(([name, type]) =>
      indexes.has(name) ? type.typeStore.store : [],
    );
    return {
      scanned: await openScanned(listedStores, snapshots),
      request,
      types,
      listed: [...hosted, ...unhosted],
      unhostedTypes: unhosted.length === 0 ? undefined : unhosted.map(({ name }) => name),
      outlines,
      typesElsewhere: isInMaintenance ? scope.typesElsewhere : [],
      isConsistent: isInMaintenance || isOneSnapshot,
      warnings,
      release,
    };
  } catch (error) {
    await release();
    throw error;
  }
}

/** A wrapped store has no snapshot, so this opens those of its backends, and adds them to `snapshots` for their release. */
async function openScanned(
  stores: readonly StoreAdapter[],
  snapshots: Map<unknown, StoreAdapter | undefined>,
): Promise<readonly StoreAdapter[]> {
  const keys = new Set(stores.map(dataOf));
  for (const store of stores.filter((one) => snapshots.get(dataOf(one)) === undefined))
    for (const backend of store.backends) {
      if (!keys.has(backend)) snapshots.set(backend, await trySnapshot(store, backend));
      keys.add(backend);
    }
  return [...keys].flatMap((key) => snapshots.get(key) ?? []);
}

const isBusy = (error: unknown): boolean => isActorError(error, 'ACTOR_STORAGE_UNAVAILABLE');

const awaitSnapshot = (
  store: StoreAdapter,
  runtime: Runtime,
  untilMs: number,
): Promise<StoreAdapter | undefined> =>
  retry(() => store.openSnapshot(), {
    runtime,
    shouldRetry: (error) => isBusy(error) && runtime.monotonicMs() < untilMs,
    delayMs: () => Math.ceil(runtime.random() * snapshotRetryMaxMs),
  });

/** An export of several stores doesn't wait, because it may itself hold the connections that they share. */
const trySnapshot = (store: StoreAdapter, backend?: StateStore): Promise<StoreAdapter | undefined> =>
  store.openSnapshot(backend).catch((error: unknown) => {
    if (isBusy(error)) return undefined;
    throw error;
  });

function selectTypes(scope: TransferScope, { type, id }: ExportRequest): readonly StoredType[] {
  const { types, typesElsewhere, requireType } = scope;
  if (type !== undefined) {
    const selected = requireType(type);
    const helperTypes = id === undefined ? (selected.config.hooks?.helperTypes ?? []) : [];
    return [selected, ...helperTypes.filter((name) => types.has(name)).map(requireType)];
  }
  if (typesElsewhere.length > 0)
    throw transferRefused(
      `This node doesn't host ${typesElsewhere.join(', ')}. Export through a node that hosts all entity types, or export each type with --type.`,
    );
  if (types.size === 0) throw transferRefused('This node hosts no entity type that has a store.');
  return [...types.keys()].map(requireType);
}

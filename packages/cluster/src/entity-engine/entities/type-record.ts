// The record that a store holds about an entity type, and the two checks that a node must pass before it uses the
// type's data:
//
// - The outline of its `state()` is the one that is recorded for its state version.
// - If the type is new to the store, the node names every other type that has states there. Otherwise a renamed
//   protocol would start all its entities empty.
//
// A node passes the checks for all its types in one store, or for none, and records nothing until it has. It records
// them when it starts. An empty replicated store must stay empty, so that its node can still join another cluster.
// There, the node records them before it first stores or loads a state.
//
// This is a stored format. The key is `TYPE:outline`, and the value is the JSON text of `RecordContent`.

import { ActorError, isActorError } from '@actor/core';
import { backoffMs, messageOf, retry, upgradeHint } from '@actor/core/plugin';
import type { Ownership } from '../../clustering/ownership/ownership.ts';
import { outsideAsyncContext } from '../../primitives/async-context.ts';
import type { EngineContext } from '../context/engine-context.ts';
import type { EntityTypeConfig } from '../context/entity-options.ts';
import { findEarlierStamp } from '../queries/earlier-stamp.ts';
import { EntityState } from '../persistence/entity-state.ts';
import type { StateFormat } from '../persistence/state-format.ts';
import {
  describeChanges,
  draftMigration,
  findChanges,
  type Outline,
  type OutlineChange,
} from '../persistence/state-outline.ts';
import { outlineOfState } from '../persistence/state-sample.ts';
import type { StoreAdapter } from '../persistence/store-adapter.ts';
import { stateVersionOf } from './state-version.ts';
import type { StoreProof } from './store-proof.ts';
import { isNonEntityKey } from '../persistence/entity-key.ts';

/** What the records of one node share. */
export interface TypeRecordContext {
  /** Returns the types that the node hosts, has a handle for, or has passed to `omitTypes`. */
  readonly namedTypes: () => readonly string[];
  /** Returns the records of all types that the node hosts in this store, sorted by name. */
  readonly recordsIn: (store: StoreAdapter) => readonly TypeRecord[];
  /** Called if the node is refused after it has passed the checks, because another node has recorded a type first. */
  readonly onLateRefusal: (type: string) => void;
}

interface TypeRecordOptions extends EngineContext, TypeRecordContext {
  readonly type: string;
  readonly config: EntityTypeConfig;
  readonly ownership: Ownership;
  readonly store: StoreAdapter;
  readonly format: StateFormat;
  readonly proof: Pick<StoreProof, 'prove'>;
  readonly shardCountKey: string;
}

interface RecordContent {
  /** The outline of each state version. */
  readonly outlines?: Readonly<Record<number, Outline>> | undefined;
  /** The stamps that the type's index rows have from an earlier release, by the stamp that they stand for. */
  readonly stamps?: Readonly<Record<string, string>> | undefined;
}

const keyOf = (type: string): string => `${type}:outline`;
/** The id that `args` gets for the outline, unless the type is a singleton. */
const sampleId = '0';
/** A write fails if another node has stored different bytes since the load. */
const writeAttemptsMax = 10;
const writeBackoff = { minMs: 100, maxMs: 5_000 };
const afresh = 'In development, you can instead start afresh: stop the application, and delete its data.';

export class TypeRecord {
  readonly #options: TypeRecordOptions;
  readonly #acceptanceWaiters: (() => void)[] = [];
  #outline: readonly [Outline | undefined] | undefined;
  #check: Promise<void> | undefined;
  /** The running write of all the node's records in the store, if this type has started it. */
  #write: Promise<void> | undefined;
  /**
   * All nodes use the lowest epoch that the store accepts, because a load in a higher one would make the writes of the
   * others fail. The record's version still lets only one of two different writes succeed.
   */
  #epoch = 1;
  #isAccepted = false;
  #isStored = false;
  #refusal: ActorError | undefined;

  constructor(options: TypeRecordOptions) {
    this.#options = options;
  }

  /** True if the last check has refused this type, or another one in the same store. */
  get isRefused(): boolean {
    return !this.#isAccepted && this.#all.some((record) => record.#refusal !== undefined);
  }

  /** True if the store has all that this node has to record. */
  get isStored(): boolean {
    return this.#isStored;
  }

  get #all(): readonly TypeRecord[] {
    return this.#options.recordsIn(this.#options.store);
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the node fails a check; any error of the store. */
  async accept(): Promise<void> {
    if (this.#isAccepted) return;
    await Promise.all(this.#all.map((record) => record.#checkOnce()));
    this.#isAccepted = true;
    for (const resolve of this.#acceptanceWaiters.splice(0)) resolve();
  }

  /** Resolves once the node has passed the checks, which the start of the store repeats. */
  readonly untilAccepted = async (): Promise<void> => {
    if (!this.#isAccepted) await new Promise<void>((resolve) => this.#acceptanceWaiters.push(resolve));
  };

  /** Runs `body` once the node has passed the checks. A refusal is retryable, so that messages wait for another node. */
  ifAccepted<T>(body: () => Promise<T>): Promise<T> {
    if (this.#isAccepted) return body();
    return this.accept().then(body, (error: unknown) => {
      throw this.isRefused ? unavailable(error) : error;
    });
  }

  /** Records the node's types, unless that has to wait. @throws as {@link TypeRecord.accept} does. */
  async storeAtStart(): Promise<void> {
    const { store } = this.#options;
    if (this.#isStored) return;
    const found = store.group === undefined ? undefined : await store.index?.otherKinds?.([]);
    const isEmpty = found?.kinds.length === 0 && found.statesOfUnnamedKinds === 0;
    if (!isEmpty || this.#all.some(({ isStored }) => isStored)) await this.#storeAll();
  }

  /** Records the node's types, because a state is about to be stored or used. */
  readonly store = async (): Promise<void> => {
    if (this.#isStored) return;
    await this.#storeAll().catch((error: unknown) => {
      throw unavailable(error);
    });
  };

  /** Resolves with the recorded outlines, for an export. */
  async readOutlines(): Promise<RecordContent['outlines']> {
    return (await this.#read())?.outlines;
  }

  /** Returns why this node must not use the states that were stored under these outlines, if so. */
  describeMismatch(outlines: unknown): string | undefined {
    const { type, config } = this.#options;
    const version = stateVersionOf(config);
    const changes = this.findChangesSince(outlines, version) ?? [];
    if (changes.length === 0) return undefined;
    return `The state of "${type}" has changed without a migrate step: ${describeChanges(changes)}. Add this step to "migrate" in its definition, and fill in the placeholders: ${draftMigration(version, changes)}`;
  }

  /** Returns how `state()` differs from its outline for a state version, or undefined if either is unknown. */
  findChangesSince(outlines: unknown, version: number): readonly OutlineChange[] | undefined {
    const [recorded, outline] = [(outlines as RecordContent['outlines'])?.[version], this.#ownOutline];
    return recorded && outline && findChanges(recorded, outline);
  }

  get #ownOutline(): Outline | undefined {
    return (this.#outline ??= [createOutline(this.#options.config)])[0];
  }

  async #storeAll(): Promise<void> {
    await this.accept();
    // A write that another type has started may leave this one out.
    while (!this.#isStored)
      await (this.#all.find((record) => record.#write !== undefined) ?? this).#writeOnce();
  }

  #checkOnce(): Promise<void> {
    return (this.#check ??= outsideAsyncContext(this.#options.runtime, async () => {
      try {
        this.#isStored = (await this.#findUpdate(await this.#read())) === undefined;
        this.#refusal = undefined;
      } catch (error) {
        this.#check = undefined;
        throw error;
      }
    }));
  }

  #writeOnce(): Promise<void> {
    const { runtime } = this.#options;
    return (this.#write ??= outsideAsyncContext(runtime, () =>
      retry(() => this.#tryWriteAll(), {
        runtime,
        shouldRetry: (error, failures) =>
          isActorError(error, 'ACTOR_LEASE_LOST') && failures < writeAttemptsMax,
        delayMs: (failures) => backoffMs(writeBackoff, failures),
      }),
    ).finally(() => (this.#write = undefined)));
  }

  async #tryWriteAll(): Promise<void> {
    const preparing = this.#all.map((record) =>
      record.#prepareWrite(record === this).catch(record.#handleWriteError),
    );
    // No load may outlast a failed attempt.
    await Promise.allSettled(preparing);
    // All nodes write in the same order. So if two with different outlines start at once, one gets all the types.
    for (const write of await Promise.all(preparing)) await write?.();
  }

  /** Loads the record, and returns the function that stores this node's part of it, if any. @throws the refusal. */
  async #prepareWrite(isProven: boolean): Promise<(() => Promise<void>) | undefined> {
    if (!this.#isStored) await this.#checkOnce();
    if (this.#isStored) return undefined;
    // The start of this type reports that it is bound to another store.
    if (!isProven && (await this.#options.proof.prove().catch(() => false)) === false) return undefined;
    const { store, format, runtime, type } = this.#options;
    const options = { store, format, runtime, key: keyOf(type), isList: true };
    const loaded = await EntityState.load(options, this.#epoch);
    const update = await this.#findUpdate(parse(loaded.restore(() => undefined).state));
    return async () => {
      if (update !== undefined)
        await loaded.save({ state: JSON.stringify(update), receipts: [] }).catch(this.#handleWriteError);
      this.#isStored = true;
    };
  }

  /** Rethrows the error, unless the store is full. */
  readonly #handleWriteError = (error: unknown): undefined => {
    const { logger, type } = this.#options;
    const { epoch } = isActorError(error, 'ACTOR_LEASE_LOST') ? error.details : {};
    if (typeof epoch === 'number') this.#epoch = Math.max(epoch, this.#epoch + 1);
    if (error === this.#refusal) this.#withdraw();
    if (!isActorError(error, 'ACTOR_STORAGE_FULL')) throw error;
    // The node must start, so that it can delete data. Its next start tries again.
    logger.warn({ err: error, entities: type }, 'failed to record the outline of a state');
    this.#isStored = true;
  };

  #withdraw(): void {
    this.#check = undefined;
    for (const record of this.#all.filter((one) => !one.#isStored)) {
      record.#isAccepted = false;
      this.#options.onLateRefusal(record.#options.type);
    }
  }

  async #read(): Promise<RecordContent | undefined> {
    const { store, format, type } = this.#options;
    const { value } = await store.read(keyOf(type));
    return value && parse(format.decodeEntry(value)[0]);
  }

  /** Returns the record that this node has to store, if the stored one lacks something. @throws the refusal. */
  async #findUpdate(stored: RecordContent | undefined): Promise<RecordContent | undefined> {
    const { config, store, type, isInMaintenance } = this.#options;
    const { index } = config;
    const stamps = stored ? stored.stamps : index && (await findEarlierStamp(store, type, index));
    index?.useStamps(stamps);
    if (isInMaintenance) return undefined;
    if (stored === undefined) await this.#requireNoOmission();
    const version = stateVersionOf(config);
    const outline = this.#ownOutline;
    // Other stores have the shard count as a sign that the type has run.
    if (outline === undefined) return !stored && (stamps || store.group) ? { stamps } : undefined;
    const mismatch = this.describeMismatch(stored?.outlines);
    if (mismatch === undefined && stored?.outlines?.[version] !== undefined) return undefined;
    if (mismatch !== undefined && (!this.#isOnlyWriter || (await hasStates(store, type))))
      this.#refuse('migrate', mismatch);
    return { stamps, outlines: { ...stored?.outlines, [version]: outline } };
  }

  /** True if no other node can store a state of the recorded outline later. */
  get #isOnlyWriter(): boolean {
    const { store, peers, ownership, nodeId } = this.#options;
    return store.scope === 'node' || (peers().length === 0 && ownership.hasHostOtherThan?.(nodeId) !== true);
  }

  async #requireNoOmission(): Promise<void> {
    const { type, config, store, ownership, namedTypes, shardCountKey } = this.#options;
    if (config.hooks?.library === 'helper') return;
    if (store.group === undefined && (await store.read(shardCountKey)).value !== undefined) return;
    const hasRecord = async (name: string): Promise<boolean> =>
      (await store.read(keyOf(name))).value !== undefined;
    const omitted = await findOmittedTypes({ type, store, ownership, named: namedTypes(), hasRecord });
    if (omitted === undefined) return;
    const list = omitted.map((name) => `'${name}'`).join(', ');
    const unnamed =
      list === ''
        ? ". This store has only a hash of that name. If you don't know it, start the node once with ACTOR_MAINTENANCE=1"
        : '';
    this.#refuse(
      'omitTypes',
      `This node adds the entity type "${type}", but doesn't host ${list || 'another type'}, whose states are in the same store. If you have renamed a protocol, restore its name, because states are stored under it. If the states are obsolete, or other nodes host them, add this to the application: cluster.omitTypes([${list || '<its name>'}])${unnamed}`,
    );
  }

  #refuse(path: string, why: string): never {
    const { type, logger } = this.#options;
    const message = `${why}. ${afresh} For more, ${upgradeHint('stateChanges')}.`;
    const details = { path, kind: type };
    const error = new ActorError('ACTOR_CONFIG_INVALID', message, { details, outcome: 'none' });
    // The checks are repeated for as long as they fail.
    if (this.#refusal === undefined)
      logger.warn(
        { err: error, entities: type },
        "the code doesn't match the stored data, so this node serves no entities of the store",
      );
    throw (this.#refusal = error);
  }
}

const parse = (text: unknown): RecordContent | undefined =>
  typeof text === 'string' ? (JSON.parse(text) as RecordContent) : undefined;

const unavailable = (cause: unknown): ActorError =>
  new ActorError('ACTOR_STORAGE_UNAVAILABLE', messageOf(cause), { cause, outcome: 'none' });

/** Returns undefined for a type whose package converts its states, or whose `state()` throws for all made-up arguments. */
function createOutline({ actor, args, hooks, singletonId }: EntityTypeConfig): Outline | undefined {
  const { state = () => undefined } = actor.definition;
  if (hooks?.library !== undefined || !('isDurable' in actor)) return undefined;
  return outlineOfState(state, () => args(singletonId ?? sampleId));
}

interface OmissionQuery {
  /** The type of which the store has no record. */
  readonly type: string;
  readonly store: StoreAdapter;
  readonly ownership: Ownership;
  readonly named: readonly string[];
  readonly hasRecord: (type: string) => Promise<boolean>;
}

/** Resolves with true unless the store is known to have no state of the type. */
async function hasStates({ index }: StoreAdapter, type: string): Promise<boolean> {
  if (index === undefined || (await index.keys(type, { limit: 1 })).length > 0) return true;
  return ((await index.countUnnamed?.()) ?? 0) > 0;
}

/**
 * Finds the entity types that have states in a store, and that a node which adds a type there doesn't name. Resolves
 * with undefined if the node omits nothing, or if the type has run before. The names are incomplete for a store that
 * has only their hashes.
 */
async function findOmittedTypes(query: OmissionQuery): Promise<readonly string[] | undefined> {
  const { type, store, ownership, named, hasRecord } = query;
  const { index } = store;
  if (index === undefined) return undefined;
  const others = await index.otherKinds?.(named);
  if (others?.kinds.length === 0 && others.statesOfUnnamedKinds === 0) return undefined;
  if (await hasStates(store, type)) return undefined;
  // In a replicated store, an earlier release leaves no sign of a type without states. So the type counts as new only if
  // no other node serves it, and this release has run the omitted one.
  const isReplicated = store.group !== undefined;
  if (isReplicated) await ownership.storeBindings?.catchUp();
  if (isReplicated && ownership.storeBindings?.servingHosts(type).length) return undefined;
  const omitted: string[] = [];
  for (const name of new Set([...(others?.kinds ?? []), ...(ownership.entityTypes?.() ?? [])])) {
    if (named.includes(name) || isNonEntityKey(name) || (isReplicated && !(await hasRecord(name)))) continue;
    if ((await index.keys(name, { limit: 1 })).length > 0) omitted.push(name);
  }
  const hasUnnamed = !isReplicated && (others?.statesOfUnnamedKinds ?? 0) > 0;
  return omitted.length > 0 || hasUnnamed ? omitted.toSorted() : undefined;
}

// The requests with which `actor-ops export` and `actor-ops import` move data, and what a node knows while it serves one.

import type { Runtime } from '@actor/core';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import type { StoredType } from './stored-type.ts';

/** A request for one page of an export. @experimental */
export interface ExportRequest {
  /** Selects one entity type. */
  readonly type?: string | undefined;
  /** Selects one entity of `type`. */
  readonly id?: string | undefined;
  /** The cursor of the previous page. It is valid for a minute, and can be repeated until the next cursor is used. */
  readonly cursor?: string | undefined;
  /** The number of lines after which the page may end. By default, only the size of a page is limited. */
  readonly limit?: number | undefined;
  /** True to export the stored entity types that no node hosts, too. Otherwise a warning names them. */
  readonly includesUnhosted?: boolean | undefined;
  /** True to end the export of `cursor`, which releases its snapshot. The result has no lines. */
  readonly isCancel?: boolean | undefined;
}

/** A page of an export. @experimental */
export interface ExportPage {
  readonly clusterName: string;
  /** True if all pages show the same moment: one snapshot covers all stores, or all nodes are in maintenance mode. */
  readonly isConsistent: boolean;
  /** The data records, each as one line of JSON without a line break. */
  readonly lines: readonly string[];
  /** The cursor for the next page. Undefined on the last page. */
  readonly cursor?: string | undefined;
  /** The recorded outlines of the states, by entity type. */
  readonly outlines?: Readonly<Record<string, unknown>> | undefined;
  /** The entity types of the export that no node hosts. */
  readonly unhostedTypes?: readonly string[] | undefined;
  /** Says which data the export could not include. Only the last page has warnings. */
  readonly warnings?: readonly string[] | undefined;
}

/** A data record of an export file. @experimental */
export interface ImportLine {
  /** The line number, for error messages. */
  readonly number: number;
  /** The record's place in the order of the import, starting at 1. An entity comes after its events and items. */
  readonly position: number;
  readonly text: string;
}

/** A batch of records to import. Send batches one at a time, in the order of their positions. @experimental */
export interface ImportRequest {
  /** The `exportId` of the file's header. */
  readonly exportId: string;
  /** The `outlines` of the file's header. A type whose state has changed since without a step is rejected. */
  readonly outlines?: ExportPage['outlines'] | undefined;
  /** A hash of the file's records, with which the node detects that a resumed import has another file. */
  readonly digest: string;
  /** A random id that is the same for all batches of one attempt. */
  readonly attemptId: string;
  /** Set if all records belong to this entity. Only such an import is allowed outside maintenance mode. */
  readonly entity?: { readonly type: string; readonly id: string } | undefined;
  /** True to overwrite entities that exist. */
  readonly replace: boolean;
  /** True to look for problems without writing anything. */
  readonly isCheck: boolean;
  /**
   * The step of an import in maintenance mode. From `begin` to `end` or `abandon`, the selected entity types start only
   * in that mode. Only `write` has lines. `sweep` counts the waiting messages, also in a running cluster. Without a
   * phase, the lines are written whether or not the types are closed.
   */
  readonly phase?: 'begin' | 'write' | 'sweep' | 'end' | 'abandon' | undefined;
  /** The entities that the phases cover. By default, all. */
  readonly selection?: { readonly type?: string | undefined; readonly id?: string | undefined } | undefined;
  /** True if `sweep` removes the messages of the entities that this attempt has replaced. Send the file's messages after it. */
  readonly replacesMessages?: boolean | undefined;
  /** Receivers of the file's messages that the file lacks, as `type/id`. `begin` is refused if a selected one has a state. */
  readonly absentReceivers?: readonly string[] | undefined;
  /** True if the lines remove obsolete parts. A part that this attempt has written stays. A check counts their states. */
  readonly isRemoval?: boolean | undefined;
  /** The cursor of the previous `sweep`. */
  readonly cursor?: string | undefined;
  /** The entity types whose records are left out, instead of rejected, if no node hosts them. */
  readonly optionalTypes?: readonly string[] | undefined;
  readonly lines: readonly ImportLine[];
}

/** The result of a batch. @experimental */
export interface ImportResult {
  /** The first record that can't be imported. Other records of the batch may have been written. */
  readonly problem?: { readonly line: number; readonly cause: string } | undefined;
  /** The number of records that an earlier attempt has imported. */
  readonly repeated: number;
  /** The number of records that the target has no use for, by reason. */
  readonly omitted: readonly (readonly [reason: string, count: number])[];
  /** The parts of the request's `entity`, if a check has its `entity` record. Import each of them first, on its own. */
  readonly parts?: readonly EntityKey[] | undefined;
  /** The parts that the replaced entities had, and no longer have. Remove each with an empty `entity` record. */
  readonly obsoleteParts?: readonly EntityKey[] | undefined;
  /** What this request has found. The sums over an attempt show how the stores differ from the file. */
  readonly counts?:
    | {
        /** The entities of the batch whose expiry time has passed. */
        readonly expired: number;
        /** The entities of the batch that have a state, without repeats. */
        readonly importedStates: number;
        /** The selected entities that have a state at the `end`. */
        readonly storedStates: number;
        readonly removedStates: number;
        /** The waiting messages from or to selected entities that `sweep` has found. */
        readonly storedMessages: number;
        readonly removedMessages: number;
      }
    | undefined;
  /** The entity types whose stores can't count their states at the `end`. */
  readonly uncountedTypes?: readonly string[] | undefined;
  /** The entity types whose import `abandon` has ended. */
  readonly abandonedTypes?: readonly string[] | undefined;
  /** Set if `sweep` must be continued. */
  readonly cursor?: string | undefined;
}

/** The state of the cluster at the start of a request. */
export interface TransferScope {
  readonly runtime: Runtime;
  /** The entity types of this node that have a store, in the order of their names. */
  readonly types: ReadonlyMap<string, StoredType>;
  /** The entity types with a store that only other nodes host. */
  readonly typesElsewhere: readonly string[];
  /** True if every member is in maintenance mode. */
  readonly isInMaintenance: boolean;
  /** Returns a type whose data this node can reach. @throws {@link ActorError} ACTOR_CONFIG_INVALID with the reason otherwise. */
  readonly requireType: (name: string) => StoredType;
}

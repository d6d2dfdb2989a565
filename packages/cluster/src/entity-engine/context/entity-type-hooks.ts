// Lets a package that builds on entities, such as `@actor/workflow`, tell the node how to treat its entity types.

import type { ActorError } from '@actor/core';
import type { ObservedRun, QueueEstimate } from '@actor/core/internal';

/** The entity option `hooks`. @experimental */
export interface EntityTypeHooks {
  /**
   * True if the entities are workflow runs. They accept an outbox's `cancel()` and the options of its `start()`,
   * and their urgent outbox messages can overtake one that waits. Their expiry waits for a minute after an outage.
   */
  readonly isWorkflow?: boolean | undefined;
  /** The `version` of the workflow. Its runs don't move to an older application that has a lower one. */
  readonly workflowVersion?: number | undefined;
  /**
   * Returns true if the entities report an error as a refusal with this name. No protocol declares such a
   * refusal, so the sender of an outbox message gets a failure with that code.
   */
  readonly isErrorCode?: ((refusalName: string) => boolean) | undefined;
  /** The entity types that an export or import with `--type` includes together with this one. */
  readonly helperTypes?: readonly string[] | undefined;
  /** Returns true if an outbox message that has failed with this error must not be retried. */
  readonly isFinalFailure?: ((error: ActorError) => boolean) | undefined;
  /** Returns false for an ask that belongs to accepted work, which an overloaded node must not reject. */
  readonly isNewWork?: ((message: string, payload: unknown, id: string) => boolean) | undefined;
  /** Returns the time until the caller gives up, if the ask waits for the result of work that calls other entities. */
  readonly resultWaitMs?: ((message: string, payload: unknown) => number | undefined) | undefined;
  /** The work that the new asks of this type have started on this node, and that continues after their replies. */
  readonly runQueue?: QueueEstimate | undefined;
  /** Returns the lasting problems of this node's entities, which `cluster.health()` lists among its warnings. */
  readonly warnings?: (() => readonly string[]) | undefined;
  /** Returns what the console may show of a reply about an entity that stores data of other entity types. */
  readonly redactConsoleReply?: ((reply: unknown, context: RedactionContext) => unknown) | undefined;
  /** Returns the outline of the workflow run that has this stored state, for the console. */
  readonly outlineRun?: ((state: unknown, id: string) => RunOutline) | undefined;
  /** Returns why an import of one entity must not replace its state, if so. A state that is absent is undefined. */
  readonly refuseRestore?: ((exported: unknown, stored: unknown) => string | undefined) | undefined;
  /** Describes the run that has this stored state, for a rehearsal. */
  readonly observeRun?: ((state: unknown, id: string) => ObservedRun) | undefined;
  /** Replays the run that has this stored state without executing a step. Resolves with the mismatch, if there is one. */
  readonly replayRun?:
    | ((state: unknown, id: string) => Promise<{ readonly step: string; readonly why: string } | undefined>)
    | undefined;
}

/** What a workflow run is doing. If the workflow has an `inspect` option, the console gets only `state`. @experimental */
export interface RunOutline {
  readonly state: string;
  readonly step?: string | undefined;
  readonly error?: { readonly name: string; readonly message: string } | undefined;
  /** The children of the current round that have not reported their end, oldest first. */
  readonly children?: readonly { readonly kind: string; readonly id: string }[] | undefined;
}

/** The second argument of {@link EntityTypeHooks.redactConsoleReply}. @experimental */
export interface RedactionContext {
  /** The name of the message that the operator has sent, if the reply is the entity's own. */
  readonly message: string | undefined;
  /** Returns the types of the entities whose addresses occur in the text. */
  readonly entityTypesQuotedIn: (text: string) => readonly string[];
  /**
   * Resolves with true if the console may show all data of an entity type, and with false if its `inspect` option
   * redacts data. Resolves with undefined if no node replied for that type. Never rejects.
   */
  readonly showsAll: (type: string) => Promise<boolean | undefined>;
}

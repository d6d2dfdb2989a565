// Describes entities whose data spans several entities, such as a workflow run and its history pages. An export and
// an import treat an entity and its parts as one.

/** The type and id of an entity. @experimental */
export interface EntityKey {
  readonly type: string;
  readonly id: string;
}

/** The entity option `parts`. @experimental */
export interface EntityParts<S = unknown> {
  /**
   * Returns the entities that hold data of the entity with this state. They must have a store. They needn't exist, and
   * can have parts of their own.
   */
  list(state: S, id: string): readonly EntityKey[];
  /** Returns the id of the entity of the same type that holds this one's data while it has no state of its own, if any. */
  holderOf?(id: string): string | undefined;
}

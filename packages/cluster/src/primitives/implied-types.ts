// Shortens the list of hosted entity types that a node publishes in its size-limited metadata.
// `@actor/workflow` has helper entity types that a node always hosts together with a workflow's own type.
// Instead of all their names, the list holds the single entry `+`. Older releases don't host the helper
// types, and read `+` as the name of a type that nothing uses.

/**
 * The entry in a member's list of entity types that stands for the helper entity types of `@actor/workflow`.
 * It says that the member hosts those helper types for every workflow in the list.
 */
export const impliedTypesMarker = '+';

const workflowPagesTypePrefix = 'workflow-pages-';
const workflowPagesType = { shards: 4 };
const workflowPausesType = { name: 'workflow-pauses', shards: 1 };

/**
 * Returns true if the entity type is one of the helper types of
 * `@actor/workflow`. A member's list of entity types contains `impliedTypesMarker` instead of their names.
 */
export const isImpliedType = (name: string, shards: number): boolean =>
  name === workflowPausesType.name
    ? shards === workflowPausesType.shards
    : name.startsWith(workflowPagesTypePrefix) && shards === workflowPagesType.shards;

/**
 * Returns the helper entity type that is always hosted together with a workflow's entity type. For other
 * entity types, the result is meaningless.
 */
export const helperTypeOfWorkflow = (name: string): { readonly name: string; readonly shards: number } =>
  name === 'workflow-limit'
    ? workflowPausesType
    : { ...workflowPagesType, name: workflowPagesTypePrefix + name };

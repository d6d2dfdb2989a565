// Entity types of `@actor/workflow` that a node always hosts together with another type. They are left out of its metadata, which has a size
// limit: one marker stands for all of them. Earlier releases, which don't host these types, read the marker as a type that no caller uses.

/** The word in a member's list of types that says that it also hosts the implied ones. */
export const impliedMarker = '+';

const pagesPrefix = 'workflow-pages-';
const pages = { shards: 4 };
const pauses = { name: 'workflow-pauses', shards: 1 };

/** Returns whether the marker stands for this type. */
export const isImplied = (name: string, shards: number): boolean =>
  name === pauses.name ? shards === pauses.shards : name.startsWith(pagesPrefix) && shards === pages.shards;

/** Returns the type that comes with this one. For a type that is no workflow, the result is never looked up. */
export const impliedBy = (name: string): { readonly name: string; readonly shards: number } =>
  name === 'workflow-limit' ? pauses : { ...pages, name: pagesPrefix + name };

// The key under which a store has the state of an entity is `TYPE/ID`.

/** Returns the entity id in a store key. The name of an entity type never contains "/". */
export const idOf = (key: string): string => key.slice(key.indexOf('/') + 1);

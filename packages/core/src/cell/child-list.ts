// Stores the children of an actor as an intrusive linked list. A Map with many thousands of entries would
// cost more than the child actors themselves.

import { ChildShutdown, type ChildShutdownOptions } from './child-shutdown.ts';
import { invalidNameError, nameTakenError } from '../contract/caller-errors.ts';

/** The fields that the list needs on each child. Only the list changes the links. */
export interface Child<C> {
  /** The child's name, or its sequence number if it is anonymous. */
  readonly key: string | number;
  readonly name: string;
  older: C | undefined;
  younger: C | undefined;
}

export class ChildList<C extends Child<C>> {
  #oldestChild: C | undefined;
  #youngestChild: C | undefined;
  /**
   * The children by name, or by sequence number if they are anonymous. To keep spawning cheap, anonymous
   * children are added to this map only once one of them is looked up by name.
   */
  readonly #byKey = new Map<string | number, C>();
  #areAllChildrenIndexed = false;
  #shutdown: ChildShutdown<C> | undefined;

  get isEmpty(): boolean {
    return this.#youngestChild === undefined;
  }

  /** True while the children are being stopped, which happens before their parent stops. */
  get isStopping(): boolean {
    return this.#shutdown !== undefined;
  }

  /** Starts or continues stopping the children. Returns false once all of them have stopped. */
  stopNext(options: ChildShutdownOptions<C>): boolean {
    if (this.#youngestChild === undefined) this.#shutdown = undefined;
    else if (this.#shutdown === undefined) this.#shutdown = new ChildShutdown(this.#youngestChild, options);
    else this.#shutdown.stopNextGroup();
    return this.isStopping;
  }

  add(child: C): void {
    child.older = this.#youngestChild;
    if (child.older === undefined) this.#oldestChild = child;
    else child.older.younger = child;
    this.#youngestChild = child;
    if (this.#areAllChildrenIndexed || typeof child.key === 'string') this.#byKey.set(child.key, child);
  }

  remove(child: C): void {
    const { older, younger } = child;
    this.#shutdown?.onChildStopped(child);
    if (older === undefined) this.#oldestChild = younger;
    else older.younger = younger;
    if (younger === undefined) this.#youngestChild = older;
    else younger.older = older;
    if (this.#youngestChild === undefined) this.#shutdown?.cancel();
    child.older = undefined;
    child.younger = undefined;
    if (this.#areAllChildrenIndexed || typeof child.key === 'string') this.#byKey.delete(child.key);
  }

  /** Returns the child with this name. An anonymous child is named `$` followed by its number. */
  get(name: string): C | undefined {
    if (!name.startsWith('$')) return this.#byKey.get(name);
    if (!this.#areAllChildrenIndexed) for (const child of this.all()) this.#byKey.set(child.key, child);
    this.#areAllChildrenIndexed = true;
    const child = this.#byKey.get(Number(name.slice(1)));
    return child?.name === name ? child : undefined;
  }

  /** Returns all children, oldest first. */
  all(): C[] {
    const children: C[] = [];
    for (let child = this.#oldestChild; child !== undefined; child = child.younger) children.push(child);
    return children;
  }
}

const validNamePattern = /^(?!\$)[^/\p{Cc}]{1,256}$/u;

/**
 * Validates the name of a new child.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name is invalid, or ACTOR_NAME_TAKEN if a running
 * child has that name.
 */
export function requireAvailableName(
  name: string,
  parent: { readonly path: string; child(name: string): unknown },
): void {
  if (typeof name !== 'string' || !validNamePattern.test(name)) throw invalidNameError(name);
  if (parent.child(name) !== undefined)
    throw nameTakenError(parent.path === '' ? name : `${parent.path}/${name}`);
}

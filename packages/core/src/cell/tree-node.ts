// An actor's position in the actor tree: its name, parent and children, and its death watches.

import { Activity } from './activity.ts';
import { ChildList, type Child } from './child-list.ts';
import type { Envelope } from '../contract/envelope.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import { aboutEntity } from '../runtime/logger.ts';
import { Watches } from './watches.ts';

export abstract class TreeNode extends Activity<TreeNode> implements Recipient, Watcher, Child<TreeNode> {
  declare readonly parent: TreeNode | undefined;
  /** The actor's name, or its sequence number if it is anonymous. */
  declare readonly key: string | number;
  /** The actor's sequence number within its system. */
  declare private readonly sequenceNumber: number;
  declare older: TreeNode | undefined;
  declare younger: TreeNode | undefined;

  constructor(kernel: Kernel, parent: TreeNode | undefined, name: string | undefined) {
    super(kernel);
    kernel.spawnedActorCount += 1;
    this.sequenceNumber = kernel.spawnedActorCount;
    this.parent = parent;
    this.key = name ?? this.sequenceNumber;
    this.older = undefined;
    this.younger = undefined;
  }

  abstract get isStopped(): boolean;
  abstract send(envelope: Envelope): SendResult;
  /** Called when a child has stopped permanently. */
  protected abstract onChildStopped(): void;
  /** Called when an actor that this actor watches has terminated. */
  abstract terminated(of: Recipient): void;

  get name(): string {
    const { key } = this;
    return typeof key === 'string' ? key : `$${key}`;
  }

  /**
   * The id of this incarnation. It differs from that of every other actor at this address, even across
   * process restarts.
   */
  get uid(): number {
    return this.kernel.uidOffset + this.sequenceNumber;
  }

  get path(): string {
    const parentPath = this.parent?.path;
    return parentPath === undefined || parentPath === '' ? this.name : `${parentPath}/${this.name}`;
  }

  get address(): string {
    return `${this.kernel.origin}/${this.path}`;
  }

  /** The fields that identify this actor in a log line. The path of an entity is only its id. */
  get logFields(): Record<string, unknown> {
    return { actor: this.path, ...aboutEntity(this.address) };
  }

  child(name: string): TreeNode | undefined {
    return this.lazyFields?.children?.get(name);
  }

  /** Returns the children, oldest first. */
  children(): readonly TreeNode[] {
    return this.lazyFields?.children?.all() ?? [];
  }

  protected addChild(child: TreeNode): void {
    (this.ensureLazyFields().children ??= new ChildList()).add(child);
  }

  /** True while this actor is waiting for its children to stop. */
  protected get areChildrenStopping(): boolean {
    return this.lazyFields?.children?.isStopping === true;
  }

  /** Starts or continues stopping the children. Returns false once all of them have stopped. */
  protected stopNextChildren(stopChild: (child: TreeNode) => void): boolean {
    const { runtime, stopDeadlineMs } = this.kernel;
    return (
      this.lazyFields?.children?.stopNext({
        runtime,
        oneByOneMs: stopDeadlineMs && stopDeadlineMs / 5,
        stopChild,
      }) === true
    );
  }

  watch(watcher: Watcher): void {
    if (this.isStopped) watcher.terminated(this);
    else (this.ensureLazyFields().watchers ??= new Set()).add(watcher);
  }

  unwatch(watcher: Watcher): void {
    this.lazyFields?.watchers?.delete(watcher);
  }

  /** Starts watching `target`. `onTerminated` will receive `ref`. */
  addWatch(ref: ActorRef, target: Recipient): void {
    if (this.isStopped) return;
    (this.ensureLazyFields().watches ??= new Watches(this)).add(watchKeyOf(target), ref, target);
  }

  removeWatch(ref: ActorRef, target: Recipient): void {
    this.lazyFields?.watches?.remove(watchKeyOf(target), ref);
  }

  /** Removes the watch on a terminated actor and returns its ref. A second call returns undefined. */
  protected takeWatchedRef(key: string): ActorRef | undefined {
    return this.lazyFields?.watches?.take(key);
  }

  /**
   * Removes the stopped actor from the tree: drops its own watches, and notifies its parent and its watchers.
   */
  protected removeFromTree(): void {
    const { parent, lazyFields } = this;
    lazyFields?.watches?.clear();
    if (parent !== undefined) {
      parent.lazyFields?.children?.remove(this);
      parent.onChildStopped();
    }
    if (lazyFields === undefined) return;
    const { watchers = [] } = lazyFields;
    lazyFields.children = lazyFields.watchers = lazyFields.watches = undefined;
    for (const watcher of [...watchers]) watcher.terminated(this);
  }
}

/**
 * Returns the key under which a watch on this actor instance is stored. The key of a local actor omits the
 * address and uses only the actor's unique id (`uid`), because the address changes when the system joins a
 * cluster.
 */
export function watchKeyOf(target: Recipient): string {
  return target instanceof TreeNode ? `#${target.uid}` : `${target.address}#${target.uid ?? ''}`;
}

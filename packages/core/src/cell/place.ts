// Where an actor stands: its name below its parent, its children, and who watches whom.

import { Activity } from './activity.ts';
import { Family, type Child } from './family.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { ActorRef } from '../contract/ref.ts';
import { Watches } from './watches.ts';

export abstract class Place extends Activity<Place> implements Watcher, Child<Place> {
  declare readonly parent: Place | undefined;
  /** Its name, or its number where nobody named it. */
  declare readonly key: string | number;
  /** Among the actors of its system. */
  declare private readonly number: number;
  declare older: Place | undefined;
  declare younger: Place | undefined;

  constructor(kernel: Kernel, parent: Place | undefined, name: string | undefined) {
    super(kernel);
    kernel.actors += 1;
    this.number = kernel.actors;
    this.parent = parent;
    this.key = name ?? this.number;
    this.older = undefined;
    this.younger = undefined;
  }

  abstract get isStopped(): boolean;
  /** This actor as a recipient. */
  protected abstract recipient(): Recipient;
  /** A child has stopped for good. */
  protected abstract childLeft(): void;
  /** Somebody whom this actor watches has ended. */
  abstract terminated(of: Recipient): void;

  get name(): string {
    const { key } = this;
    return typeof key === 'string' ? key : `$${key}`;
  }

  /** Unique among all lives of all actors at this address, also of an earlier life of this process. */
  get uid(): number {
    return this.kernel.uidsFrom + this.number;
  }

  get path(): string {
    const above = this.parent?.path;
    return above === undefined || above === '' ? this.name : `${above}/${this.name}`;
  }

  get address(): string {
    return `${this.kernel.origin}/${this.path}`;
  }

  child(name: string): Place | undefined {
    return this.extras?.children?.get(name);
  }

  /** The oldest first. */
  children(): readonly Place[] {
    return this.extras?.children?.all() ?? [];
  }

  protected adopt(child: Place): void {
    (this.extra().children ??= new Family()).add(child);
  }

  /** Children still have to go before it does. */
  protected get areChildrenLeaving(): boolean {
    return this.extras?.children?.isLeaving === true;
  }

  /** Tells those children to stop whose turn it is; false when all have gone. */
  protected departChildren(tell: (child: Place) => void): boolean {
    const { runtime, stopMs } = this.kernel;
    return this.extras?.children?.depart({ runtime, oneByOneMs: stopMs && stopMs / 5, tell }) === true;
  }

  watch(watcher: Watcher): void {
    if (this.isStopped) watcher.terminated(this.recipient());
    else (this.extra().watchers ??= new Set()).add(watcher);
  }

  unwatch(watcher: Watcher): void {
    this.extras?.watchers?.delete(watcher);
  }

  /** `ref` is what `onTerminated` will be given. */
  watchFor(ref: ActorRef, target: Recipient): void {
    if (this.isStopped) return;
    (this.extra().watches ??= new Watches(this)).add(keyOf(target), ref, target);
  }

  unwatchFor(ref: ActorRef, target: Recipient): void {
    this.extras?.watches?.remove(keyOf(target), ref);
  }

  /** The ref by which the actor that has ended was watched, once. */
  protected takeWatched(key: string): ActorRef | undefined {
    return this.extras?.watches?.take(key);
  }

  /** The actor has stopped: its parent and its watchers learn it, and it watches nobody any more. */
  protected leave(): void {
    const { parent, extras } = this;
    extras?.watches?.clear();
    if (parent !== undefined) {
      parent.extras?.children?.remove(this);
      parent.childLeft();
    }
    if (extras === undefined) return;
    const { watchers = [] } = extras;
    extras.children = extras.watchers = extras.watches = undefined;
    for (const watcher of [...watchers]) watcher.terminated(this.recipient());
  }
}

/** One life of one actor. A system's own are told by uid alone, for its origin changes when a bridge is attached. */
export function keyOf(target: Recipient): string {
  return target instanceof Place ? `#${target.uid}` : `${target.address}#${target.uid ?? ''}`;
}

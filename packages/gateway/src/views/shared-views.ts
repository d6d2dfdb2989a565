// The views that the clients of this node watch, over WebSocket or HTTP. Equal requests share one stream from
// the actor. Each distinct view costs the actor an evaluation for every change, so their number is limited for
// each user and for the node.

import { isActorError } from '@actor/core';
import type { AccessContext } from '../access/access.ts';
import { publicError } from '../access/failures.ts';
import { markCausedByLimit } from '../limits.ts';
import { SharedView, type Watcher } from './shared-view.ts';
import { toViewSource, type ViewRequest, type ViewSource } from './view-request.ts';

export interface ViewsContext extends AccessContext {
  readonly views: SharedViews;
}

/** Every page retries a failed watch, and each attempt may cost the actor a whole value. */
const reopenDelayMs = 1_000;

export class SharedViews {
  readonly #context: AccessContext;
  readonly #viewsById = new Map<string, SharedView>();
  /** For each user, the number of their watches of each view. */
  readonly #watchCountsBySubject = new Map<string, Map<SharedView, number>>();
  /** The time until which each view that has just failed is not opened again, earliest first. */
  readonly #reopenAtMsById = new Map<string, number>();
  #watchCount = 0;

  constructor(context: AccessContext) {
    this.#context = context;
  }

  /** The number of distinct views, which is also the number of streams from actors. */
  get size(): number {
    return this.#viewsById.size;
  }

  get watchCount(): number {
    return this.#watchCount;
  }

  /**
   * Adds a watcher to the view that an authorized request selects. The watcher must then request a barrier,
   * and wait for it before it uses the view's value.
   * @throws {@link ActorError} ACTOR_STREAMS_FULL
   */
  join(request: ViewRequest, watcher: Watcher): SharedView {
    const { subject } = request;
    const source = toViewSource(request);
    this.#requireCapacity(subject, source.id);
    const existing = this.#viewsById.get(source.id);
    const view = existing?.hasFailed === false ? existing : this.#create(source);
    this.#viewsById.set(view.id, view);
    const counts = this.#watchCountsBySubject.get(subject) ?? new Map<SharedView, number>();
    this.#watchCountsBySubject.set(subject, counts.set(view, (counts.get(view) ?? 0) + 1));
    this.#watchCount += 1;
    view.add(watcher);
    return view;
  }

  /** Removes a watcher, and closes the view if it was the last one. Call it once for each `join`. */
  leave(view: SharedView, subject: string, watcher: Watcher): void {
    const counts = this.#watchCountsBySubject.get(subject) as Map<SharedView, number>;
    const remaining = (counts.get(view) as number) - 1;
    if (remaining > 0) counts.set(view, remaining);
    else counts.delete(view);
    if (counts.size === 0) this.#watchCountsBySubject.delete(subject);
    this.#watchCount -= 1;
    view.remove(watcher);
    if (view.isClosed && this.#viewsById.get(view.id) === view) this.#viewsById.delete(view.id);
  }

  #create(source: ViewSource): SharedView {
    const { runtime } = this.#context;
    const nowMs = runtime.monotonicMs();
    for (const [id, atMs] of this.#reopenAtMsById) {
      if (atMs > nowMs) break;
      this.#reopenAtMsById.delete(id);
    }
    const delayMs = (this.#reopenAtMsById.get(source.id) ?? nowMs) - nowMs;
    return new SharedView(this.#context, source, delayMs, (error) => {
      // A page that was refused often asks for access, and then watches again at once.
      if (isActorError(error, 'ACTOR_REFUSED')) return;
      this.#reopenAtMsById.delete(source.id);
      this.#reopenAtMsById.set(source.id, runtime.monotonicMs() + reopenDelayMs);
    });
  }

  #requireCapacity(subject: string, id: string): void {
    const { settings, subjects } = this.#context;
    const { subjectViewsMax, nodeViewsMax } = settings;
    const userHasCapacity = (): boolean => {
      const [counts, view] = [this.#watchCountsBySubject.get(subject), this.#viewsById.get(id)];
      return (
        counts === undefined || counts.size < subjectViewsMax || (view !== undefined && counts.has(view))
      );
    };
    if (!subjects.get(subject).evictDisconnectedSessionsUntil(userHasCapacity)) {
      const reason = `This user already watches ${subjectViewsMax} distinct views (subjectViewsMax).`;
      const error = publicError('ACTOR_STREAMS_FULL', reason, { retryable: false });
      throw markCausedByLimit('subjectViewsMax', error);
    }
    if (this.#viewsById.size >= nodeViewsMax && !this.#viewsById.has(id)) {
      const reason = `The clients of this node already watch ${nodeViewsMax} distinct views (nodeViewsMax).`;
      throw markCausedByLimit('nodeViewsMax', publicError('ACTOR_STREAMS_FULL', reason));
    }
  }
}

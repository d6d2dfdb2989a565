// The `ctx` object of an actor with views. It reports each access to `state` and `local`, so that the views also follow
// changes that are made after an `await`, in a stream or in background work. Other actors don't pay for that.

import { bindOnRead } from '../bound-methods.ts';
import { CellContext } from './cell-context.ts';
import type { ContextOwner } from './context-owner.ts';
import type { ContextScope, MessageOrigin } from './message-scope.ts';
import type { ViewValues } from './view-values.ts';

export class ViewedContext extends CellContext {
  readonly #cell: ContextOwner;
  readonly #views: ViewValues;

  static {
    bindOnRead(this, ['work']);
  }

  constructor(
    cell: ContextOwner,
    views: ViewValues,
    scope?: ContextScope | MessageOrigin,
    root?: CellContext,
  ) {
    super(cell, scope, root);
    this.#cell = cell;
    this.#views = views;
  }

  override boundTo(scope: ContextScope | MessageOrigin | undefined): CellContext {
    return new ViewedContext(this.#cell, this.#views, scope, this.root);
  }

  override get state(): unknown {
    this.#views.touch();
    return super.state;
  }

  override set state(state: unknown) {
    this.#views.touch();
    super.state = state;
  }

  override get local(): unknown {
    this.#views.touch();
    return super.local;
  }

  override work(promise: PromiseLike<unknown>, onStopping?: () => void): void {
    super.work(this.#views.followWork(promise), onStopping);
  }
}

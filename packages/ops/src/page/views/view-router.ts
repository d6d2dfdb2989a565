// The console's router. It creates the view that the URL names, and discards it when the URL changes.

import { createElement, setAttribute, setText } from '../elements.ts';
import { linkTo, type ConsoleRoute, parseRoute } from '../route.ts';
import type { Snapshot } from '../snapshot.ts';
import { BulkJobs } from './bulk-jobs.ts';
import { EntityView } from './entity-view.ts';
import { errorsView } from './errors-view.ts';
import { failedWorkView } from './failed-work-view.ts';
import { createEntitySearchView } from './find-view.ts';
import { cardsIn, type View } from './widgets.ts';
import { remindersView } from './reminders-view.ts';
import type { ConsoleSession } from './session.ts';
import { workflowsView } from './workflows-view.ts';

export interface PageFrame {
  readonly nav: HTMLElement;
  readonly now: HTMLElement;
  readonly others: HTMLElement;
  readonly jobs: HTMLElement;
}

/** How long a view keeps refreshing after this tab has changed something, because the effects take a while. */
const followChangeMs = 20_000;

const tabByView = {
  find: 'find',
  entity: 'find',
  reminders: 'find',
  errors: 'errors',
  workflows: 'workflows',
  failed: 'failed',
} as const;

export class ViewRouter {
  readonly #session: ConsoleSession;
  readonly #frame: PageFrame;
  readonly #jobs: BulkJobs;
  readonly #tabs = {
    now: createElement('a', { href: '#/' }, 'Overview'),
    find: createElement('a', { href: linkTo({ view: 'find' }) }, 'Find'),
    errors: createElement('a', { href: linkTo({ view: 'errors' }) }, 'Errors'),
    failed: createElement('a', { href: linkTo({ view: 'failed' }) }, 'Failed work'),
    workflows: createElement('a', { href: linkTo({ view: 'workflows' }), hidden: '' }, 'Workflows'),
  };
  #snapshot: Snapshot | undefined;
  #view: View | undefined;
  #changedMs = -Infinity;

  constructor(session: ConsoleSession, frame: PageFrame) {
    this.#session = session;
    this.#frame = frame;
    this.#jobs = new BulkJobs(session, frame.jobs);
    frame.nav.append(...Object.values(this.#tabs));
  }

  followChange(): void {
    this.#changedMs = Date.now();
    this.#pollCards();
  }

  #pollCards(): void {
    const isFollowing = Date.now() < this.#changedMs + followChangeMs;
    for (const card of cardsIn(this.#frame.others)) if (isFollowing || card.hasFailed) card.poll();
  }

  /** Recreates the view for the current URL. No view is created before the first snapshot arrives. */
  openCurrentView(): void {
    const { now, others } = this.#frame;
    const route = parseRoute(location.hash);
    this.#view = route && this.#snapshot && this.#createView(route, this.#snapshot);
    now.hidden = route !== undefined;
    others.hidden = route === undefined;
    others.replaceChildren(this.#view?.element ?? '');
    for (const [name, tab] of Object.entries(this.#tabs))
      setAttribute(
        tab,
        'aria-current',
        name === (route === undefined ? 'now' : tabByView[route.view]) ? 'page' : undefined,
      );
  }

  /**
   * Updates the tabs and the current view with a new snapshot.
   * @param problemCount - The number of problems, which the Overview tab shows.
   */
  update(snapshot: Snapshot, problemCount: number): void {
    const before = this.#snapshot;
    this.#snapshot = snapshot;
    setText(this.#tabs.now, problemCount === 0 ? 'Overview' : `Overview ✖ ${problemCount}`);
    this.#tabs.workflows.hidden = snapshot.workflows === undefined;
    // A node that has just started reports no entity types at first. Detect when they appear, so that the
    // view can be recreated with them.
    const entityTypesAppeared =
      before !== undefined && listEntityTypes(before).length === 0 && listEntityTypes(snapshot).length > 0;
    if (before === undefined || (entityTypesAppeared && parseRoute(location.hash)?.kind === undefined))
      this.openCurrentView();
    else this.#view?.update?.(snapshot);
    this.#pollCards();
  }

  #createView(route: ConsoleRoute, snapshot: Snapshot): View {
    const { view, kind, id } = route;
    const session = this.#session;
    if (view === 'errors') return errorsView(session);
    if (view === 'entity' && kind !== undefined && id !== undefined)
      return new EntityView(session, this.#jobs, { kind, id }, snapshot);
    if (view === 'workflows') return workflowsView(session, this.#jobs, snapshot, route);
    if (view === 'reminders' && kind !== undefined) return remindersView(session, kind);
    if (view === 'failed') return failedWorkView(session, this.#jobs, route);
    return createEntitySearchView(session, listEntityTypes(snapshot), route);
  }
}

const listEntityTypes = ({ nodes = [] }: Snapshot): readonly string[] =>
  [...new Set(nodes.flatMap(({ entities = [] }) => entities.map(({ kind }) => kind)))].sort();

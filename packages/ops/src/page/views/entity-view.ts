// The view of one entity: its status, state, history, collections, messages, reminders and errors, and a form to call it.
// In development the view refreshes automatically. Elsewhere it only follows an unfinished run.

import type { ConsoleEntity, EntityDescription } from '@actor/cluster';
import { describeEntityStatus } from '../entity-status.ts';
import { listBacklogs } from '../outbox.ts';
import { linkTo } from '../route.ts';
import type { Snapshot } from '../snapshot.ts';
import { isStoredRun } from '../timeline.ts';
import { isWorkflow } from '../workflows.ts';
import { formatCount, pluralize, formatDuration, revealSpaces } from '../format.ts';
import type { BulkJobs } from './bulk-jobs.ts';
import { createCallForm } from './call-form.ts';
import { childrenCard } from './children-card.ts';
import { collectionsCard } from './collections-card.ts';
import { EntityActions, note } from './entity-actions.ts';
import { errorList } from './errors-view.ts';
import { deadLettersCard } from './failed-work-view.ts';
import { historyCard } from './history-card.ts';
import {
  createBox,
  button,
  Card,
  cardsIn,
  type Content,
  idLink,
  link,
  mutedText,
  type View,
  viewElement,
} from './widgets.ts';
import { pendingMessagesCard } from './outbox-messages.ts';
import { reminderList } from './reminders-view.ts';
import { createRunControls, renderRun } from './run-card.ts';
import type { EntityTypeInfo, ConsoleSession } from './session.ts';
import { messageLine, stateBlock } from './value.ts';

/** An entity's description, plus how long its current handler has been running. */
type EntityDetails = EntityDescription & {
  readonly forMs: number | undefined;
  /** An id that looks like this one, if only that entity is known to exist. */
  readonly nearId: string | undefined;
};

/** An unfinished run is read with every snapshot for a minute after it has changed, and then less often. */
const [followCloselyMs, followIntervalMs] = [60_000, 10_000];

const isKnownToExist = ({ saved, live }: EntityDescription, { hasStore, onlyId }: EntityTypeInfo): boolean =>
  onlyId !== undefined || (hasStore ? 'state' in saved : live !== undefined);

export class EntityView implements View {
  readonly element: HTMLElement;
  readonly #session: ConsoleSession;
  readonly #jobs: BulkJobs;
  readonly #entity: ConsoleEntity;
  #snapshot: Snapshot;
  #stateCard: Card<EntityDetails> | undefined;
  #historyCard: Pick<Card<unknown>, 'element' | 'refresh'> | undefined;
  #details: EntityDetails | undefined;
  #readMs = 0;
  #changedMs = 0;
  #isDevelopment = false;

  constructor(session: ConsoleSession, jobs: BulkJobs, entity: ConsoleEntity, snapshot: Snapshot) {
    const { kind, id } = entity;
    this.#session = session;
    this.#jobs = jobs;
    this.#entity = entity;
    this.#snapshot = snapshot;
    const rootCard = new Card(
      session,
      '',
      () => session.request('kind', { kind }),
      (details) => this.#render(details),
    );
    const view = snapshot.workflows?.some((item) => item.kind === kind) === true ? 'workflows' : 'find';
    const title = createBox('h2', '', link(linkTo({ view, kind }), kind), ` / ${revealSpaces(id)}`);
    this.element = viewElement(title, rootCard.element);
  }

  update(snapshot: Snapshot): void {
    this.#snapshot = snapshot;
    if (this.#isDevelopment) return this.#pollAll();
    const isUnfinished = !['done', 'cancelled'].includes(this.#details?.run?.state ?? 'done');
    const isDue =
      Date.now() < this.#changedMs + followCloselyMs || Date.now() > this.#readMs + followIntervalMs;
    if (isUnfinished && isDue) this.#stateCard?.poll();
  }

  #pollAll(): void {
    for (const card of cardsIn(this.element)) card.poll();
  }

  #render(kind: EntityTypeInfo): Content {
    const [session, entity] = [this.#session, this.#entity];
    this.#isDevelopment = kind.isDevelopment;
    if (kind.shows === 'nothing')
      return [mutedText('The application hides these entities from the console with "inspect: false".')];
    const [mayRead, mayCall] = [kind.may.includes('read'), kind.may.includes('call')];
    const entityActions = mayCall ? new EntityActions(session, entity, kind) : undefined;
    const isRun = isWorkflow(kind);
    const actions = isRun && entityActions !== undefined ? createRunControls(entityActions) : undefined;
    const renderDetails = (details: EntityDetails): Content => {
      const run =
        isRun && 'state' in details.saved && isStoredRun(details.saved.state)
          ? details.saved.state
          : undefined;
      actions?.show(details.run?.state ?? (kind.shows === 'all' ? 'new' : undefined), run);
      return run === undefined
        ? this.#renderState(details, kind)
        : [...renderRun(entity.kind, run), mutedText(describeEntityStatus(details))];
    };
    // Request the entity's state even if the user lacks the `read` permission, because the error response
    // explains how to get it.
    const state = new Card(
      session,
      isRun ? 'Workflow' : 'State',
      () => this.#fetchDetails(kind),
      renderDetails,
    );
    this.#stateCard = state;
    // Don't show the reminders and events of a workflow run, because they are internal to the workflow
    // engine.
    const reminders =
      mayRead && kind.hasStore && !isRun ? this.#createRemindersCard(entityActions) : undefined;
    const errors = mayRead
      ? new Card(
          session,
          'Errors',
          () => session.request('errors', entity),
          (details) => errorList(details, ''),
        )
      : undefined;
    this.#historyCard = mayRead && kind.hasEvents && !isRun ? historyCard(session, entity) : undefined;
    const pending = mayRead ? this.#createPendingCard(entityActions) : undefined;
    const collections = mayRead && kind.hasStore && !isRun ? this.#createCollectionsCard() : undefined;
    const children = mayRead && isRun ? childrenCard(session, entity) : undefined;
    const call =
      entityActions &&
      createCallCard(
        createCallForm(entityActions, isRun ? withoutInternalMessages(kind) : kind, () =>
          this.#describeAbsence(kind),
        ),
      );
    const leftColumn = createBox(
      'div',
      'stack',
      mayRead && deadLettersCard(session, this.#jobs, entity),
      children?.element,
      state.element,
      collections?.element,
      this.#historyCard?.element,
    );
    const rightColumn = createBox(
      'div',
      'stack',
      entityActions?.element,
      actions?.element,
      call,
      pending?.element,
      reminders?.element,
      errors?.element,
    );
    return [createBox('div', 'columns', leftColumn, rightColumn)];
  }

  async #describeAbsence(kind: EntityTypeInfo): Promise<Content | undefined> {
    if (this.#details !== undefined && isKnownToExist(this.#details, kind)) return undefined;
    const details = await this.#fetchDetails(kind).catch(() => undefined);
    if (details !== undefined && isKnownToExist(details, kind)) return undefined;
    const name = `${this.#entity.kind}/${revealSpaces(this.#entity.id)}`;
    const text =
      details === undefined
        ? `The console can't check whether ${name} exists.`
        : `The console has found no state of ${name}.`;
    return [createBox('p', '', text, ...this.#offerNearId(details))];
  }

  async #fetchDetails(type: EntityTypeInfo): Promise<EntityDetails> {
    const { kind, id } = this.#entity;
    const found = await this.#session.request('entity', { kind, id, isWhole: isWorkflow(type) });
    const nearId = isKnownToExist(found, type) ? undefined : await this.#findNearId(type);
    const runs = this.#snapshot.nodes?.flatMap(({ longRuns = [] }) => longRuns);
    const before = this.#details;
    this.#details = {
      ...found,
      nearId,
      forMs: runs?.find(({ actor }) => actor === `entity://${kind}/${id}`)?.forMs,
    };
    this.#readMs = Date.now();
    if (found.version !== before?.version) this.#changedMs = this.#readMs;
    if (before !== undefined && found.version !== before.version) {
      void this.#historyCard?.refresh();
      this.#pollAll();
    }
    return this.#details;
  }

  /** Looks for an entity whose id lacks this id's stray spaces, invisible characters or capitals. */
  async #findNearId(type: EntityTypeInfo): Promise<string | undefined> {
    const { kind, id } = this.#entity;
    const cleaned = id
      .replaceAll(/\p{Cf}/gu, '')
      .replaceAll(/\s+/g, ' ')
      .trim();
    for (const other of new Set([cleaned, cleaned.toLowerCase()])) {
      if (other === id || other === '') continue;
      if (isKnownToExist(await this.#session.request('entity', { kind, id: other, isBrief: true }), type))
        return other;
    }
    return undefined;
  }

  #offerNearId(details: EntityDetails | undefined): Content {
    return details?.nearId === undefined
      ? []
      : [' Did you mean ', idLink(this.#entity.kind, details.nearId), '?'];
  }

  #renderState(details: EntityDetails, { shows, hasStore }: EntityTypeInfo): Content {
    const { inHand, waiting, next, live, saved, forMs } = details;
    const isSaved = JSON.stringify(live) === JSON.stringify(saved);
    const hiddenCount = waiting - next.length;
    return [
      details.nearId !== undefined && createBox('p', 'caveat', ...this.#offerNearId(details)),
      createBox('p', details.status === 'unknown' ? 'caveat' : '', describeEntityStatus(details)),
      inHand &&
        createBox(
          'p',
          forMs === undefined ? '' : 'caveat',
          'Handling ',
          messageLine(inHand),
          forMs !== undefined && `, running for ${formatDuration(forMs)}`,
        ),
      waiting > 0 && createBox('h4', '', pluralize(waiting, 'queued message')),
      waiting > 0 &&
        createBox(
          'ol',
          '',
          ...next.map((item) => createBox('li', '', messageLine(item))),
          hiddenCount > 0 && createBox('li', 'muted', `${formatCount(hiddenCount)} more`),
        ),
      ...(live === undefined
        ? []
        : [createBox('h4', '', isSaved ? 'In memory (same as saved)' : 'In memory'), stateBlock(live)]),
      ...(isSaved ? [] : [hasStore && createBox('h4', '', 'Saved'), stateBlock(saved)]),
      shows === 'some' && mutedText('This state is filtered by the application\'s "inspect" option.'),
    ];
  }

  #createPendingCard(entityActions: EntityActions | undefined): { readonly element: HTMLElement } {
    const listStores = (): readonly string[] =>
      listBacklogs(this.#snapshot).flatMap(({ kind, store }) => (kind === this.#entity.kind ? store : []));
    return pendingMessagesCard(this.#session, this.#entity, entityActions, listStores);
  }

  /** Returns undefined if no node has a store that can hold collections. */
  #createCollectionsCard(): { readonly element: HTMLElement } | undefined {
    const hasOutbox = this.#snapshot.nodes?.some(({ outbox }) => outbox !== undefined) === true;
    return hasOutbox ? collectionsCard(this.#session, this.#entity) : undefined;
  }

  #createRemindersCard(entityActions: EntityActions | undefined): { readonly element: HTMLElement } {
    const createDeleteButton = (name: string, entityActions: EntityActions): HTMLElement => {
      const deleteButton = button('Delete', () =>
        entityActions.sendAction(deleteButton, async (entity) => {
          await this.#session.request('forget', { ...entity, name });
          return [note('fine', `The reminder "${name}" is gone.`)];
        }),
      );
      deleteButton.setAttribute('aria-label', `Delete ${name}`);
      return deleteButton;
    };
    const fetchReminders = () => this.#session.request('reminders', this.#entity);
    return new Card(this.#session, 'Reminders', fetchReminders, (details) =>
      reminderList(
        details,
        ({ name }) => entityActions !== undefined && createDeleteButton(name, entityActions),
      ),
    );
  }
}

function createCallCard(content: Content): HTMLElement {
  const card = createBox('section', 'card', createBox('h3', '', 'Call'), ...content);
  card.setAttribute('aria-label', 'Call');
  return card;
}

/** Hides a workflow's internal messages from the call form, except `workflow-start` and `workflow-send`. */
const withoutInternalMessages = (kind: EntityTypeInfo): EntityTypeInfo => ({
  ...kind,
  hasStore: false,
  messages: kind.messages.filter(({ name }) => !/^workflow-(?!start$|send$)/.test(name)),
});

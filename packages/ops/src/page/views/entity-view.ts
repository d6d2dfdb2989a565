// The view of one entity: its status, state, history, collections, pending messages, reminders and errors, and a form to call it. In
// development the view refreshes automatically. Elsewhere every read is audit-logged, so it refreshes only on
// request.

import type { ConsoleEntity, EntityDescription } from '@actor/cluster';
import { describeEntityStatus } from '../entity-status.ts';
import { listBacklogs } from '../outbox.ts';
import { linkTo } from '../route.ts';
import type { Snapshot } from '../snapshot.ts';
import { isStoredRun } from '../timeline.ts';
import { isWorkflow } from '../workflows.ts';
import { formatCount, pluralize, formatDuration } from '../format.ts';
import { createCallForm, EntityActions, outcomeBox } from './call-form.ts';
import { childrenCard } from './children-card.ts';
import { collectionsCard } from './collections-card.ts';
import { errorList } from './errors-view.ts';
import { historyCard } from './history-card.ts';
import { createBox, button, Card, type Content, link, mutedText, formatTime, type View } from './widgets.ts';
import { pendingMessagesCard } from './outbox-messages.ts';
import { reminderList } from './reminders-view.ts';
import { createRunControls, renderRun } from './run-card.ts';
import type { EntityTypeInfo, ConsoleSession } from './session.ts';
import { messageLine, stateBlock } from './value.ts';

/** An entity's description, plus how long its current handler has been running. */
type EntityDetails = EntityDescription & { readonly forMs: number | undefined };
type RefreshableCard = Pick<Card<unknown>, 'element' | 'refresh' | 'poll'>;

export class EntityView implements View {
  readonly element: HTMLElement;
  readonly #session: ConsoleSession;
  readonly #entity: ConsoleEntity;
  readonly #rootCard: Card<EntityTypeInfo>;
  readonly #updatedAtLabel = mutedText();
  #snapshot: Snapshot;
  #cards: readonly RefreshableCard[] = [];
  #historyCard: RefreshableCard | undefined;
  #stateVersion: number | undefined;
  #isDevelopment = false;

  constructor(session: ConsoleSession, entity: ConsoleEntity, snapshot: Snapshot) {
    const { kind, id } = entity;
    this.#session = session;
    this.#entity = entity;
    this.#snapshot = snapshot;
    this.#rootCard = new Card(
      session,
      '',
      () => session.request('kind', { kind }),
      (details) => this.#render(details),
    );
    const view = snapshot.workflows?.some((item) => item.kind === kind) === true ? 'workflows' : 'find';
    const title = createBox('h2', '', link(linkTo({ view, kind }), kind), ` / ${id}`);
    const refreshButton = button('Refresh', () => this.#refresh());
    this.element = createBox(
      'div',
      'stack',
      createBox('div', 'row', createBox('div', '', title, this.#updatedAtLabel), refreshButton),
      this.#rootCard.element,
    );
  }

  update(snapshot: Snapshot): void {
    this.#snapshot = snapshot;
    // Also reload the description of the entity type, because its messages may have changed when the
    // application restarted.
    if (this.#isDevelopment || this.#rootCard.hasFailed) this.#rootCard.poll();
    if (this.#isDevelopment) for (const card of this.#cards) card.poll();
  }

  #refresh(): void {
    this.#stateVersion = undefined;
    for (const card of [this.#historyCard, ...this.#cards]) void card?.refresh();
  }

  #render(kind: EntityTypeInfo): Content {
    const [session, entity] = [this.#session, this.#entity];
    this.#isDevelopment = kind.isDevelopment;
    this.#cards = [];
    if (kind.shows === 'nothing')
      return [mutedText('The application hides these entities from the console with "inspect: false".')];
    const [mayRead, mayCall] = [kind.may.includes('read'), kind.may.includes('call')];
    const entityActions = mayCall
      ? new EntityActions(session, entity, kind, () => this.#refresh())
      : undefined;
    const isRun = isWorkflow(kind);
    const actions = isRun && entityActions !== undefined ? createRunControls(entityActions) : undefined;
    const renderDetails = (details: EntityDetails): Content => {
      const run =
        isRun && 'state' in details.saved && isStoredRun(details.saved.state)
          ? details.saved.state
          : undefined;
      actions?.show(
        run?.summary.state ?? (kind.shows === 'all' ? 'new' : undefined),
        run?.summary.reusableStep,
      );
      return run === undefined
        ? this.#renderState(details, kind)
        : [...renderRun(entity.kind, run), mutedText(describeEntityStatus(details))];
    };
    // Request the entity's state even if the user lacks the `read` permission, because the error response
    // explains how to get it.
    const state = new Card(
      session,
      isRun ? 'Workflow' : 'State',
      () => this.#fetchDetails(isRun),
      renderDetails,
    );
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
    this.#cards = [state, children, pending, collections, reminders, errors].filter(
      (card) => card !== undefined,
    );
    const call = entityActions && createCallCard(entityActions, isRun ? withoutInternalMessages(kind) : kind);
    const leftColumn = createBox(
      'div',
      'stack',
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

  async #fetchDetails(isWhole: boolean): Promise<EntityDetails> {
    const { kind, id } = this.#entity;
    const details = await this.#session.request('entity', { kind, id, isWhole });
    if (details.version !== (this.#stateVersion ?? details.version)) void this.#historyCard?.refresh();
    this.#stateVersion = details.version;
    this.#updatedAtLabel.textContent = this.#isDevelopment
      ? 'This page refreshes automatically.'
      : `Last updated at ${formatTime(Date.now())}.`;
    const runs = this.#snapshot.nodes?.flatMap(({ longRuns = [] }) => longRuns);
    return { ...details, forMs: runs?.find(({ actor }) => actor === `entity://${kind}/${id}`)?.forMs };
  }

  #renderState(details: EntityDetails, { shows, hasStore }: EntityTypeInfo): Content {
    const { inHand, waiting, next, live, saved, forMs } = details;
    const isSaved = JSON.stringify(live) === JSON.stringify(saved);
    const hiddenCount = waiting - next.length;
    return [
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

  #createPendingCard(entityActions: EntityActions | undefined): RefreshableCard {
    const listStores = (): readonly string[] =>
      listBacklogs(this.#snapshot).flatMap(({ kind, store }) => (kind === this.#entity.kind ? store : []));
    return pendingMessagesCard(this.#session, this.#entity, entityActions, listStores);
  }

  /** Returns undefined if no node has a store that can hold collections. */
  #createCollectionsCard(): RefreshableCard | undefined {
    const hasOutbox = this.#snapshot.nodes?.some(({ outbox }) => outbox !== undefined) === true;
    return hasOutbox ? collectionsCard(this.#session, this.#entity) : undefined;
  }

  #createRemindersCard(entityActions: EntityActions | undefined): RefreshableCard {
    const outcome = outcomeBox();
    const createDeleteButton = (name: string, entityActions: EntityActions): HTMLElement => {
      const deleteButton = button('Delete', () =>
        entityActions.sendAction(deleteButton, outcome, async (entity) => {
          await this.#session.request('forget', { ...entity, name });
          return [createBox('p', 'fine', `Deleted the reminder "${name}".`)];
        }),
      );
      deleteButton.setAttribute('aria-label', `Delete ${name}`);
      return deleteButton;
    };
    const fetchReminders = () => this.#session.request('reminders', this.#entity);
    const card = new Card(this.#session, 'Reminders', fetchReminders, (details) =>
      reminderList(
        details,
        ({ name }) => entityActions !== undefined && createDeleteButton(name, entityActions),
      ),
    );
    card.element.append(outcome);
    return card;
  }
}

function createCallCard(actions: EntityActions, kind: EntityTypeInfo): HTMLElement {
  const card = createBox('section', 'card', createBox('h3', '', 'Call'), ...createCallForm(actions, kind));
  card.setAttribute('aria-label', 'Call');
  return card;
}

/** Hides a workflow's internal messages from the call form, except `workflow-start` and `workflow-send`. */
const withoutInternalMessages = (kind: EntityTypeInfo): EntityTypeInfo => ({
  ...kind,
  hasStore: false,
  messages: kind.messages.filter(({ name }) => !/^workflow-(?!start$|send$)/.test(name)),
});

// The page: the list of documents, and the one that the URL's fragment names. A document that the user has left stays
// connected until everything in it is saved.

import type { DocumentEntry } from '../contract.ts';
import { pause, request, untilAnswered } from './api.ts';
import { byId, element, onSingleClick, showMessage, update } from './dom.ts';
import { quill, showContent } from './editor.ts';
import { showFleet, showHost } from './fleet-panel.ts';
import { Session } from './session.ts';
import { showSharing } from './sharing-panel.ts';
import { statusOf } from './status.ts';
import { documentsWithUnsent, keepChange } from './unsent.ts';
import { showVersions } from './versions-panel.ts';
import { welcome } from './welcome.ts';

const pollMs = 2_000;
const title = byId<HTMLInputElement>('title');
const sessions = new Map<string, Session>();
let listed: readonly DocumentEntry[] = [];
/** The document on the screen. Every control acts on this one, even if the URL has just changed. */
let shown: Session | undefined;
/** The visitor's first document, until the editor has its text. */
let welcomeId: string | undefined;
let isRenderDue = false;

function sessionOf(id: string): Session {
  const session = sessions.get(id) ?? new Session(id, requestRender);
  sessions.set(id, session);
  return session;
}

function requestRender(): void {
  if (!isRenderDue) queueMicrotask(render);
  isRenderDue = true;
}

function render(): void {
  isRenderDue = false;
  const id = location.hash.slice(1);
  if (id !== '') showDocument((shown = sessionOf(id)));
  for (const session of sessions.values()) {
    if (session === shown || session.isPending || session.content.unsent === undefined) continue;
    if (session.info || session.refusal)
      listed = listed.filter((entry) => entry.id !== session.id).concat(session.info ?? []);
    session.close();
    sessions.delete(session.id);
  }
  showList();
}

function showDocument(session: Session): void {
  const { content, canEdit, changes, hasUnsentEdits } = session;
  // Unsaved edits stay on the screen after the access has ended, so that the user can copy them.
  showContent(content.isLoaded && (!session.refusal || hasUnsentEdits) ? content : undefined, canEdit);
  if (session.id === welcomeId && quill.isEnabled()) {
    welcomeId = undefined;
    quill.updateContents(quill.clipboard.convert({ html: welcome }));
  }
  byId('editor').classList.toggle('loading', !content.isLoaded && !session.refusal);
  const { kind, label, notice = '' } = statusOf(session);
  Object.assign(byId('status'), { textContent: label }).dataset['status'] = kind;
  update(byId('notice-text'), notice, () => [new Text(notice)]);
  byId('notice').hidden = notice === '';
  byId('retry').hidden = !content.rejection || !canEdit;
  byId('discard').hidden = !hasUnsentEdits;

  const name = session.title;
  if (title.value !== (name ?? '')) title.value = name ?? '';
  Object.assign(title, { disabled: !canEdit, placeholder: name === undefined ? '' : 'Untitled' });
  document.title = name ? `${name} · Actor documents` : 'Actor documents';
  Object.assign(byId('delete'), {
    hidden: session.role !== 'owner',
    disabled: changes.has('delete'),
    textContent: changes.has('delete') ? 'Deleting…' : 'Delete document',
  });
  showSharing(session);
  showVersions(session);
  showHost(kind === 'offline' ? undefined : session.info?.host);
}

/** A session knows more than the stored list, which follows the documents a moment later. */
function showList(): void {
  const entries = new Map(listed.map((entry) => [entry.id, { name: entry.title, note: '' }]));
  for (const [id, session] of sessions) {
    const name = session.title ?? entries.get(id)?.name;
    const note = session !== shown && session.isPending ? statusOf(session).label : '';
    if (session.isPending || (name !== undefined && !session.refusal))
      entries.set(id, { name: name ?? '', note });
    else entries.delete(id);
  }
  const sorted = [...entries].toSorted(([a], [b]) => (a < b ? -1 : 1));
  update(byId('documents'), [sorted, shown?.id], () =>
    sorted.map(([id, { name, note }]) =>
      Object.assign(element('a', '', name || 'Untitled', element('small', 'pending', note)), {
        href: `#${id}`,
        ariaCurrent: id === shown?.id ? 'page' : null,
      }),
    ),
  );
}

async function listDocuments(after = ''): Promise<DocumentEntry[]> {
  type Page = { documents: DocumentEntry[]; hasMore: boolean };
  const { documents, hasMore } = await request<Page>('GET', 'documents', { after });
  return hasMore ? [...documents, ...(await listDocuments(documents.at(-1)?.id))] : documents;
}

/** Returns the id, which starts with the time, so that the list is in the order of creation. */
function createDocument(name: string): string {
  const id = `${Date.now().toString(36)}-${crypto.randomUUID()}`;
  keepChange(id, 'create', '');
  if (name) keepChange(id, 'title', name);
  return id;
}

async function discardEdits(session: Session): Promise<void> {
  await session.content.discardUnsent();
  session.close();
  sessions.delete(session.id);
  render();
}

// The document opens before the server has created it, so that no key is lost.
onSingleClick('new', () => {
  location.hash = createDocument('');
  render();
  title.focus();
});
onSingleClick('save', () => void shown?.saveVersion());
onSingleClick(
  'delete',
  () => confirm(`Delete “${shown?.title || 'Untitled'}” for everyone?`) && shown?.change('delete'),
);
onSingleClick(
  'discard',
  () => confirm('Discard the edits that are not saved?') && shown && void discardEdits(shown),
);
byId('retry').onclick = () => shown?.retry();
byId('dismiss').onclick = () => showMessage('');
title.oninput = () => shown?.change('title', title.value);
title.addEventListener('keydown', (event) => {
  if (event.key !== 'Enter' || event.isComposing) return;
  event.preventDefault();
  quill.focus();
});
addEventListener('hashchange', render);
addEventListener('beforeunload', (event) => {
  if ([...sessions.values()].some(({ isPending }) => isPending)) event.preventDefault();
});
byId<HTMLButtonElement>('new').disabled = false;
void showFleet();

for (const id of await documentsWithUnsent()) sessionOf(id);
for (render(); ; await pause(pollMs)) {
  if (document.hidden && shown) continue;
  listed = await untilAnswered(listDocuments);
  const [known] = [...listed.map(({ id }) => id), ...sessions.keys()];
  if (shown === undefined)
    history.replaceState(null, '', `#${known ?? (welcomeId = createDocument('Welcome'))}`);
  render();
}

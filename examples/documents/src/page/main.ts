// The page: the list of documents, and the one that the URL's fragment names. Content and cursors arrive through the
// socket. Everything else is polled, because y-websocket's protocol has no place for it.

import type { DocumentEntry, DocumentInfo, Role } from '../contract.ts';
import { RejectedError, request, requestJson, showError, showNotice } from './api.ts';
import { showDetails } from './details.ts';
import { byId, element } from './dom.ts';
import { connect, quill } from './editor.ts';
import { showFleet, showHost } from './fleet-panel.ts';
import { welcome } from './welcome.ts';

const pollMs = 2_000;
const currentId = (): string => location.hash.slice(1);

let opened: { readonly id: string; readonly role: Role; close(): void } | undefined;
const shown = { details: '', list: '' };

async function listDocuments(after = ''): Promise<DocumentEntry[]> {
  type Page = { documents: DocumentEntry[]; hasMore: boolean };
  const { documents, hasMore } = await requestJson<Page>('GET', 'documents', { after });
  return hasMore ? [...documents, ...(await listDocuments(documents.at(-1)?.id))] : documents;
}

async function refreshList(): Promise<void> {
  const documents = await listDocuments();
  if (shown.list === (shown.list = JSON.stringify([documents, currentId()]))) return;
  const links = documents.map(({ id, title }) =>
    Object.assign(element('a', '', title || 'Untitled'), {
      href: `#${id}`,
      ariaCurrent: id === currentId() ? 'page' : null,
    }),
  );
  byId('documents').replaceChildren(...links);
}

function show(info: DocumentInfo | undefined): void {
  if (info?.id !== opened?.id || info?.role !== opened?.role) {
    opened?.close();
    opened = info && { id: info.id, role: info.role, close: connect(info.id, info.role !== 'reader') };
    if (info) showNotice('');
  }
  showHost(info?.host);
  if (shown.details !== (shown.details = JSON.stringify({ ...info, host: '' })))
    showDetails(info, () => void refresh());
}

async function refreshDocument(): Promise<void> {
  const id = currentId();
  try {
    if (id !== opened?.id) await request('POST', `documents/${id}/join`);
    const info = await requestJson<DocumentInfo>('GET', `documents/${id}`, {}, 1);
    if (id === currentId()) show(info);
  } catch (error) {
    // After any other error, the next poll tries again.
    if (!(error instanceof RejectedError) || id !== currentId()) return;
    show(undefined);
    showError(error);
  }
}

const refresh = (): Promise<unknown> => Promise.allSettled([refreshDocument(), refreshList()]);

/** Returns the id, which starts with the time, so that the list is in the order of creation. */
async function createDocument(title: string): Promise<string> {
  const id = `${Date.now().toString(36)}-${crypto.randomUUID()}`;
  await request('PUT', `documents/${id}`, { title });
  await request('PUT', `documents/${id}/link`, { access: 'editor' });
  return id;
}

async function start(): Promise<void> {
  const known = currentId() || (await listDocuments())[0]?.id;
  history.replaceState(null, '', `#${known ?? (await createDocument('Welcome'))}`);
  await refresh();
  if (known === undefined) quill.updateContents(quill.clipboard.convert({ html: welcome }));
  for (;;) {
    await new Promise((resolve) => setTimeout(resolve, pollMs));
    if (!document.hidden) await refresh();
  }
}

addEventListener('hashchange', () => {
  show(undefined);
  void refresh();
});
byId('new').onclick = () => void createDocument('').then((id) => (location.hash = id), showError);
void showFleet();
start().catch(showError);

// Shows a document's title, members and versions, and sends the user's changes to them.

import Quill from 'quill';
import * as Y from 'yjs';
import type { DocumentInfo, VersionInfo } from '../contract.ts';
import { me, request, showError } from './api.ts';
import { avatar, button, byId, displayName, element } from './dom.ts';
import { quill } from './editor.ts';

const [title, link] = [byId<HTMLInputElement>('title'), byId<HTMLSelectElement>('link')];
const labels = { owner: 'Owner', editor: 'Can edit', reader: 'Can view', none: 'No access' };
const preview = new Quill('#preview', { theme: 'snow', readOnly: true, modules: { toolbar: false } });
const dialog = byId<HTMLDialogElement>('version');
/** The path of the open document. */
let shownPath = '';

/** @param onChange - called after each change that the user has made here */
export function showDetails(info: DocumentInfo | undefined, onChange: () => void): void {
  const [isOwner, canEdit] = [info?.role === 'owner', info !== undefined && info.role !== 'reader'];
  title.disabled = byId<HTMLButtonElement>('save').disabled = byId('restore').hidden = !canEdit;
  link.disabled = byId('delete').hidden = !isOwner;
  if (document.activeElement !== title) title.value = info?.title ?? '';
  link.value = info?.linkAccess ?? 'none';
  byId<HTMLAnchorElement>('invite').href = location.href;

  const path = `documents/${info?.id}`;
  // Restore edits whichever document is open, so a version must not outlast its own.
  if (path !== shownPath) dialog.close();
  shownPath = path;
  const change = (...args: Parameters<typeof request>): void =>
    void request(...args).then(onChange, showError);
  title.onchange = () => change('PUT', `${path}/title`, { title: title.value });
  link.onchange = () => change('PUT', `${path}/link`, { access: link.value });
  // A repeat could save the version twice.
  byId('save').onclick = () => change('POST', `${path}/versions`, {}, 1);
  byId('delete').onclick = () => confirm('Delete this document for everyone?') && change('DELETE', path);

  const members = (info?.members ?? []).map(({ user, role }) => {
    const name = element('span', '', displayName(user), user === me ? ' (you)' : '');
    if (!isOwner || user === me)
      return element('li', 'row', avatar(user), name, element('small', '', labels[role]));
    const select = link.cloneNode(true) as HTMLSelectElement;
    Object.assign(select, { id: '', value: role, ariaLabel: `Access of ${displayName(user)}` });
    select.onchange = () => change('PUT', `${path}/members`, { user, access: select.value });
    return element('li', 'row', avatar(user), name, select);
  });
  byId('members').replaceChildren(...members);

  const versions = (info?.versions ?? []).map((version) => {
    const label = element('span', '', timeOf(version), element('small', '', displayName(version.author)));
    const view = button('', 'View', () => void showVersion(path, version).catch(showError));
    return element('li', 'row', label, view);
  });
  byId('versions').replaceChildren(...versions);
}

const timeOf = ({ savedAtMs }: VersionInfo): string =>
  new Date(savedAtMs).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'short' });

async function showVersion(path: string, version: VersionInfo): Promise<void> {
  const response = await request('GET', `${path}/versions`, { id: version.id });
  const content = new Uint8Array(await response.arrayBuffer());
  if (path !== shownPath) return;
  const doc = new Y.Doc();
  Y.applyUpdate(doc, content);
  // Quill's content ends with a newline that the shared text lacks.
  preview.setContents([...doc.getText('text').toDelta(), { insert: '\n' }]);
  byId('version-title').textContent = `${timeOf(version)}, saved by ${displayName(version.author)}`;
  // Restoring is an ordinary edit, so it merges with what others type, and can be undone.
  byId('restore').onclick = () =>
    quill.updateContents(quill.getContents().diff(preview.getContents()), 'user');
  dialog.showModal();
}

// Lists a document's versions, and shows one in a dialog from which the user can restore it.

import Quill from 'quill';
import * as Y from 'yjs';
import { type VersionInfo, versionsMax } from '../contract.ts';
import { download, RejectedError } from './api.ts';
import { button, byId, clearMessageOf, displayName, element, showMessage, update } from './dom.ts';
import { quill } from './editor.ts';
import { contentsOf } from './reconciling.ts';
import type { Session } from './session.ts';

const preview = new Quill('#preview', { theme: 'snow', readOnly: true, modules: { toolbar: false } });
const dialog = byId<HTMLDialogElement>('version');
let shown: Session | undefined;
/** The version that the user asked for last, while it is being downloaded. */
let loading: VersionInfo | undefined;

export function showVersions(session: Session): void {
  const { id, info, version: saving } = session;
  // Restore edits whichever document is open, so a version must not outlast its own.
  if (session !== shown || info === undefined) {
    dialog.close();
    loading = undefined;
  }
  shown = session;
  byId('restore').hidden = !quill.isEnabled();
  Object.assign(byId('save'), {
    disabled: !quill.isEnabled() || saving !== undefined,
    textContent: saving ? 'Saving the version…' : 'Save a version',
  });
  const versions = info?.versions ?? [];
  byId('versions-hint').textContent =
    versions.length >= versionsMax
      ? `A document keeps ${versionsMax} versions. Saving another deletes the oldest.`
      : '';
  update(byId('versions'), [id, info?.versions, loading?.id], () => {
    if (info && versions.length === 0) return [element('li', 'hint', 'No versions yet.')];
    return versions.map((version) => {
      const label = element('span', '', timeOf(version), element('small', '', displayName(version.author)));
      const view = button(
        '',
        version.id === loading?.id ? 'Loading…' : 'View',
        () => void open(session, version),
      );
      return element('li', 'row', label, Object.assign(view, { ariaLabel: `View ${timeOf(version)}` }));
    });
  });
}

const timeOf = ({ savedAtMs }: VersionInfo): string =>
  new Date(savedAtMs).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });

async function open(session: Session, version: VersionInfo): Promise<void> {
  if (loading?.id === version.id) return;
  loading = version;
  clearMessageOf('viewVersion');
  showVersions(session);
  try {
    const blob = await download('GET', `documents/${session.id}/versions`, { id: version.id });
    const doc = new Y.Doc();
    Y.applyUpdate(doc, new Uint8Array(await blob.arrayBuffer()));
    if (loading !== version) return;
    preview.setContents(contentsOf(doc.getText('text')));
    byId('version-title').textContent = `${timeOf(version)}, saved by ${displayName(version.author)}`;
    dialog.showModal();
  } catch (error) {
    if (loading !== version) return;
    showMessage(
      error instanceof RejectedError ? error.message : 'The version could not be loaded. Try again.',
      'viewVersion',
    );
  }
  loading = undefined;
  showVersions(session);
}

// Restoring is an ordinary edit, so it merges with what others type, and can be undone.
byId('restore').onclick = () => quill.updateContents(quill.getContents().diff(preview.getContents()), 'user');

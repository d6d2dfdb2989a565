// Binds Quill to a Yjs document, which y-websocket's provider keeps in sync. All three libraries are unmodified.

import Quill from 'quill';
import QuillCursors from 'quill-cursors';
import { QuillBinding } from 'y-quill';
import { WebsocketProvider } from 'y-websocket';
import * as Y from 'yjs';
import { profileOf, socketPath } from '../contract.ts';
import { me, showNotice, token } from './api.ts';
import { avatar, byId } from './dom.ts';

Quill.register('modules/cursors', QuillCursors);

export const quill = new Quill('#editor', {
  theme: 'snow',
  readOnly: true,
  placeholder: 'Write something, or paste an image…',
  modules: {
    cursors: true,
    history: { userOnly: true },
    toolbar: [
      [{ header: [1, 2, false] }],
      ['bold', 'italic', 'underline', 'strike'],
      [{ list: 'bullet' }, { list: 'ordered' }, { list: 'check' }],
      ['blockquote', 'code-block', 'link', 'image'],
      ['clean'],
    ],
  },
});

/** Opens a document in the editor. Returns a function that closes it. */
export function connect(id: string, canEdit: boolean): () => void {
  const doc = new Y.Doc();
  const provider = new WebsocketProvider(location.origin.replace(/^http/, 'ws') + socketPath, id, doc, {
    params: { token },
    // Otherwise the tabs of one browser exchange edits directly, before they are stored and whatever their roles.
    disableBc: true,
  });
  const { awareness } = provider;
  const binding = new QuillBinding(doc.getText('text'), quill, awareness);
  const showStatus = (status: string): void => void (byId('status').dataset['status'] = status);
  showStatus('connecting');
  quill.history.clear();

  provider.on('sync', (isSynced) => {
    showStatus(!isSynced ? 'connecting' : canEdit ? 'live' : 'read-only');
    if (!isSynced) return;
    // Editing stays enabled while the socket reconnects. The provider sends those edits afterwards.
    quill.enable(canEdit);
    // After a reconnect, other editors ignore this cursor until its clock has advanced.
    awareness.setLocalStateField('user', profileOf(me));
  });
  provider.on('closed', ({ reason }) => {
    quill.disable();
    showStatus('closed');
    showNotice(reason);
  });
  awareness.on('change', () => {
    const users = Array.from(
      awareness.getStates().values(),
      ({ user }) => user as { id: string } | undefined,
    );
    byId('present').replaceChildren(
      ...[...new Set(users.flatMap((user) => user?.id ?? []))].slice(0, 8).map(avatar),
    );
  });

  return () => {
    binding.destroy();
    provider.destroy();
    doc.destroy();
    (quill.getModule('cursors') as { clearCursors(): void }).clearCursors();
    quill.disable();
    quill.setText('');
    byId('present').replaceChildren();
    showStatus('closed');
  };
}
